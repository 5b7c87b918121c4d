import fs from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import t, { type Test } from 'tap'
import { temporaryDirectory } from '../../support/temporary-directory.js'

interface Metafile {
  readonly inputs: Readonly<Record<string, object>>
}

const { licencesOf } = (await import(pathToFileURL(path.resolve('tools/licences.mjs')).href)) as {
  licencesOf: (metafile: Metafile) => string
}

/**
 * Returns a metafile with one input per package. Each package has a license name and files next to its package.json.
 */
function bundleOf(
  t: Test,
  packages: Readonly<Record<string, { license?: string; files?: Readonly<Record<string, string>> }>>,
): Metafile {
  const root = path.join(temporaryDirectory(t), 'node_modules')
  for (const [packagePath, { license, files = {} }] of Object.entries(packages)) {
    const folder = path.join(root, packagePath)
    fs.mkdirSync(folder, { recursive: true })
    const name = packagePath.split('node_modules/').at(-1)
    fs.writeFileSync(path.join(folder, 'package.json'), JSON.stringify({ name, version: '1.2.3', license }))
    for (const [file, text] of Object.entries(files)) fs.writeFileSync(path.join(folder, file), text)
  }
  const inputs = Object.keys(packages).map((packagePath): [string, object] => [
    path.join(root, packagePath, 'lib/index.js').replaceAll(path.sep, '/'),
    {},
  ])
  return { inputs: Object.fromEntries([['src/main.ts', {}], ...inputs]) }
}

t.test('the third-party license file lists every bundled package with its license texts', async t => {
  const text = licencesOf(
    bundleOf(t, {
      'plain': { license: 'MIT', files: { 'license': 'Copyright (c) One', 'readme.md': 'Read me' } },
      '@scope/noted': { license: 'Apache-2.0', files: { 'LICENSE': 'The terms', 'NOTICE.txt': 'The notice' } },
      'plain/node_modules/inner': { license: 'ISC', files: { 'LICENCE.md': 'Copyright (c) Two' } },
      'textless': { license: 'Apache-2.0' },
    }),
  )
  for (const part of [
    /plain 1\.2\.3: MIT\n\nCopyright \(c\) One/,
    /@scope\/noted 1\.2\.3: Apache-2\.0\n\nThe terms\n\nThe notice/,
    /inner 1\.2\.3: ISC\n\nCopyright \(c\) Two/,
    /textless 1\.2\.3: Apache-2\.0\n\nThe text of this license is included under .*noted/,
  ])
    t.match(text, part)
  t.notMatch(text, 'Read me')
})

t.test('the build fails if a bundled npm package lacks a license or a usable license text', async t => {
  const rejected = [
    [{ silent: { files: { LICENSE: 'Terms' } } }, /silent\/package\.json names no licence/],
    [{ textless: { license: 'Apache-2.0' } }, /textless ships no text of its licence \(Apache-2\.0\)/],
    // An MIT text names its copyright holder, so another package cannot borrow it.
    [{ a: { license: 'MIT', files: { LICENSE: 'Copyright (c) A' } }, b: { license: 'MIT' } }, /b ships no text/],
  ] as const
  for (const [packages, message] of rejected) t.throws(() => licencesOf(bundleOf(t, packages)), { message })
})
