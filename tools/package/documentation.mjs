// The documentation that packages install: the manual, the examples, and every file that these link to.
import fs from 'node:fs'
import path from 'node:path'

const roots = [
  ...['LICENSE', 'README.md', 'CHANGELOG.md', 'SECURITY.md', 'docs', 'conf.example', 'schemas'],
  ...['ansible', 'dns', 'kubernetes', 'logrotate'].map(name => `packaging/${name}`),
]

/** Returns paths from the top of the repository, which must be the working directory. */
export function documentationFiles() {
  const paths = new Set(roots)
  const files = []
  for (const entry of paths) {
    if (fs.statSync(entry).isDirectory()) for (const name of fs.readdirSync(entry)) paths.add(path.join(entry, name))
    else files.push(entry)
    if (entry.endsWith('.md')) for (const target of linkedFiles(entry)) paths.add(target)
  }
  return files
}

/** Returns the targets of the relative links in a Markdown file. */
export const linkedFiles = file =>
  [
    ...fs
      .readFileSync(file, 'utf8')
      .replaceAll(/^ *```[^]*?^ *```|`[^`\n]*`/gm, '')
      .matchAll(/\]\(([^):#]+)[)#]/g),
  ].map(([, target]) => path.join(path.dirname(file), target))
