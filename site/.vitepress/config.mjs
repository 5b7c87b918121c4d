// The site that "npm run docs" makes of the documents. Its table of contents is docs/README.md.
import fs from 'node:fs'
import path from 'node:path'
import { groupsOf, linksOfTheRepository, pageFolders, pageOf, slugify } from '../pages.mjs'

const repository = path.resolve(import.meta.dirname, '../..')
const read = name => fs.readFileSync(path.join(repository, name), 'utf8')
const { version } = JSON.parse(read('package.json'))
const contents = read('docs/README.md')
const base = process.env.DOCS_BASE ?? '/'

const icon = 'src/ui/icon.svg'
const picture = 'docs/concepts.svg'

/** Files that pages need and that are none themselves. */
const linked = new Set([icon, picture])

const [, text, tagline] = /^# .*\n+(.*?)\. (.*)/.exec(contents) ?? []

const first = {
  layout: 'home',
  hero: {
    name: 'muster',
    text,
    tagline,
    image: {
      src: `/${picture}`,
      alt: 'An agent reads a service definition, runs its checks and syncs it to the catalog',
    },
    actions: [
      { text: 'Get started', link: '/getting-started' },
      { text: 'Install', link: '/install-and-upgrade', theme: 'alt' },
    ],
  },
}

/** The pages lie beside this folder, from where its packages are not found. */
const vueFromHere = {
  name: 'vue-from-here',
  enforce: 'pre',
  resolveId(name, importer) {
    if (!/^vue(\/|$)/.test(name) || !importer?.includes('.md')) return null
    return this.resolve(name, path.join(repository, 'site/package.json'), { skipSelf: true })
  },
}

export default {
  title: 'muster',
  description: 'Service discovery from files: health checks, DNS and an HTTP API, compatible with Consul',
  lang: 'en',
  base,
  srcDir: '..',
  // VitePress would load every config.ts as its own configuration.
  srcExclude: [`!(${pageFolders.join('|')}|*.md)/**`, 'README.md', 'test/*/**/*.md', '**/config.ts'],
  outDir: 'dist',
  rewrites: pageOf,
  cleanUrls: true,
  head: [['link', { rel: 'icon', type: 'image/svg+xml', href: `${base}${icon}` }]],
  markdown: {
    anchor: { slugify },
    languageAlias: { conf: 'ini' },
    config: md => {
      md.use(linksOfTheRepository, { repository, linked })
      // Without v-pre, Vue evaluates `{{ }}` in inline code.
      md.renderer.rules.code_inline = (tokens, i) => `<code v-pre>${md.utils.escapeHtml(tokens[i].content)}</code>`
    },
  },
  vite: {
    publicDir: false,
    plugins: [vueFromHere],
  },
  // The table of contents is the first page; what it begins with stands in large letters there.
  transformPageData: ({ relativePath }) => (relativePath === 'index.md' ? { frontmatter: first } : undefined),
  buildEnd: ({ outDir }) => {
    for (const file of linked) fs.cpSync(path.join(repository, file), path.join(outDir, file))
  },
  themeConfig: {
    logo: `/${icon}`,
    search: { provider: 'local' },
    outline: { level: [2, 3], label: 'On this page' },
    sidebar: groupsOf(contents).map(({ title, pages }) => ({
      text: title,
      items: pages.map(page => ({ text: page.title, link: `/${pageOf(path.join('docs', page.file))}` })),
    })),
    nav: [{ text: `Version ${version}`, link: '/changelog' }],
    docFooter: { prev: 'Previous', next: 'Next' },
  },
}
