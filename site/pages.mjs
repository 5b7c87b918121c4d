// Where the files of the repository are in the site, and what its table of contents says. Links in the documents lead
// from file to file, so that they work wherever the files are read; the site translates them.
import path from 'node:path'

/** The folders whose Markdown files are pages, besides those at the top of the repository. */
export const pageFolders = ['docs', 'bench', 'client', 'src', 'test']

/**
 * The page that a Markdown file of the repository becomes: its path from the top of the site, with `.md`.
 * @param {string} file from the top of the repository
 */
export const pageOf = file =>
  file === 'README.md'
    ? 'index.md'
    : file
        .replace(/^docs\//, '')
        .replace(/^client\/README/, 'client')
        .replace(/README\.md$/, 'index.md')
        .toLowerCase()

/**
 * A heading's anchor, as GitHub makes it.
 * @param {string} heading
 */
export const slugify = heading =>
  heading
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\p{M}\p{Pc}\- ]/gu, '')
    .replaceAll(' ', '-')

/**
 * The groups of a table of contents: its second headings, and the first link of each item below them.
 * @param {string} text
 */
export const groupsOf = text =>
  text
    .split(/^## /m)
    .slice(1)
    .map(part => ({
      title: part.slice(0, part.indexOf('\n')),
      pages: [...part.matchAll(/^- \[([^\]]+)\]\(([^)]+)\)/gm)].map(([, title, file]) => ({ title, file })),
    }))

/**
 * Has Markdown's relative links lead to where their files are in the site.
 * @param {import('markdown-it')} md
 * @param {{ repository: string, linked: Set<string> }} options `linked` gets the files that are no pages
 */
export function linksOfTheRepository(md, { repository, linked }) {
  md.core.ruler.push('links of the repository', ({ tokens, env }) => {
    for (const link of tokens.flatMap(({ children }) => children ?? []).filter(({ type }) => type === 'link_open')) {
      const [target = '', anchor] = (link.attrGet('href') ?? '').split('#')
      if (target === '' || /^[a-z]+:/.test(target)) continue
      const file = path.relative(repository, path.resolve(path.dirname(env.realPath ?? env.path), target))
      if (file.endsWith('.md')) link.attrSet('href', `/${pageOf(file)}${anchor === undefined ? '' : `#${anchor}`}`)
      else {
        linked.add(file)
        link.attrSet('href', `/${file}`)
        link.attrSet('target', '_blank')
      }
    }
  })
}
