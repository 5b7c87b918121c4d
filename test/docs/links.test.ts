import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import t from 'tap'
import { documents } from '../support/documents.js'

const { groupsOf, pageFolders, slugify } = (await import(pathToFileURL(path.resolve('site/pages.mjs')).href)) as {
  groupsOf: (text: string) => readonly { readonly pages: readonly { readonly file: string }[] }[]
  pageFolders: readonly string[]
  slugify: (heading: string) => string
}

/** Removes code, which has no links or headings. */
const withoutCode = (text: string): string =>
  text.replace(/^```[^]*?^```/gm, '').replace(/`[^`\n]*`/g, code => code.replace(/[[\]]/g, ' '))

/** Returns the targets of a page's links within the repository. */
const linksOf = (text: string): readonly string[] =>
  [...withoutCode(text).matchAll(/\]\((?![a-z]+:)([^)\s]+)[^)]*\)/g)].map(([, link = '']) => link)

/** Returns a page's heading anchors, as GitHub and the site generate them. Repeated headings get a number. */
function anchorsOf(text: string): ReadonlySet<string> {
  const anchors = new Set<string>()
  for (const [, heading = ''] of withoutCode(text).matchAll(/^#{1,6} (.+)$/gm)) {
    const anchor = slugify(heading.replace(/\[([^\]]*)\]\([^)]*\)/g, '$1'))
    let unique = anchor
    let times = 0
    while (anchors.has(unique)) unique = `${anchor}-${++times}`
    anchors.add(unique)
  }
  return anchors
}

const anchors = new Map(documents.map(({ name, text }) => [name, anchorsOf(text)]))

/** Returns why a link is broken, or undefined. */
function problem(document: string, link: string): string | undefined {
  const [target = '', anchor] = link.split('#')
  const file = target === '' ? document : path.join(path.dirname(document), target)
  if (!fs.statSync(file, { throwIfNoEntry: false })?.isFile()) return `${link}: there is no file ${file}`
  if (anchor !== undefined && anchors.get(file)?.has(anchor) !== true) return `${link}: ${file} has no such heading`
  return undefined
}

t.test('every link in the docs points to an existing file and heading', async t => {
  let links = 0
  for (const { name, text } of documents)
    for (const link of linksOf(text)) {
      links++
      t.equal(problem(name, link), undefined, name)
    }
  t.ok(links > 100)
  t.match(problem('README.md', 'docs/nowhere.md'), /no file/)
  t.match(problem('README.md', 'docs/getting-started.md#nowhere'), /no such heading/)
})

t.test('a page of the site links only to Markdown files that are also pages', async t => {
  const isPage = (file: string): boolean =>
    path.dirname(file) === '.' || pageFolders.includes(file.split(path.sep)[0] ?? '')
  const targets = documents
    .filter(({ name }) => isPage(name) && name !== 'README.md')
    .flatMap(({ name, text }) => linksOf(text).map(link => path.join(path.dirname(name), link.replace(/#.*/, ''))))
    .filter(file => file.endsWith('.md'))
  t.ok(targets.length > 100)
  t.strictSame(
    targets.filter(file => !isPage(file)),
    [],
  )
})

t.test('every file that a document names in backticks exists', async t => {
  const named = documents.flatMap(({ name, text }) =>
    [...text.matchAll(/`((?:src|test|bench|tools|schemas|docs|packaging|site|\.github|\.ci)\/[^`\s]*)`/g)]
      .map(([, file = '']) => ({ name, file }))
      // KIND and NAME are placeholders for new files.
      .filter(({ file }) => !/[A-Z]{4}\.ts$|^src\/generated\b/.test(file)),
  )
  t.ok(named.some(({ file }) => file === 'src/store/store.ts'))
  for (const { name, file } of named) t.ok(fs.existsSync(file), `${name}: ${file}`)
})

t.test('every page under docs/ is listed in the README of its folder', async t => {
  const pages = documents.map(({ name }) => name).filter(name => name.startsWith(`docs${path.sep}`))
  for (const contents of pages.filter(name => path.basename(name) === 'README.md')) {
    const folder = path.dirname(contents)
    const text = fs.readFileSync(contents, 'utf8')
    for (const page of pages.filter(name => path.dirname(name) === folder && name !== contents))
      t.match(text, `](${path.basename(page)})`, contents)
  }
  t.ok(groupsOf(fs.readFileSync('docs/README.md', 'utf8')).every(group => group.pages.length > 0))
})

t.test('every docs page mentioned in the source exists', async t => {
  const sources = fs
    .readdirSync('src', { recursive: true, withFileTypes: true })
    .filter(entry => entry.isFile())
    .map(entry => fs.readFileSync(path.join(entry.parentPath, entry.name), 'utf8'))
  const named = new Set(sources.flatMap(text => text.match(/\bdocs\/[\w/-]+\.md/g) ?? []))
  t.ok(named.size > 0)
  for (const page of named) t.ok(fs.existsSync(page), page)
})
