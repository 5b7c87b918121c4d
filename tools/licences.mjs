// Collects the licenses of bundled packages. dist/ ships without those packages' files, so it has to include their
// license notices.
import fs from 'node:fs'
import path from 'node:path'

const licenceFile = /^(licen[cs]e|copying|notice)/i

/**
 * Returns the name, version, license and license texts of each package in an esbuild metafile.
 * @throws Error if a package has no license, or has no license text and no other package provides it
 */
export function licencesOf(metafile) {
  const packages = [...new Set(Object.keys(metafile.inputs).flatMap(packageFolder))].sort().map(readPackage)
  return [
    'This program contains code of the following packages.\n',
    ...packages.map(
      ({ name, version, license, texts }) =>
        `${'-'.repeat(80)}\n${name} ${version}: ${license}\n\n${(texts.length > 0 ? texts : [textOf(license, name, packages)]).join('\n')}`,
    ),
  ].join('\n')
}

/** Returns the innermost package directory of a bundled file, or nothing for muster's own files. */
function packageFolder(input) {
  return /^(?:.*\/)?node_modules\/(?:@[^/]+\/)?[^/]+(?=\/)/.exec(input)?.slice(0, 1) ?? []
}

function readPackage(folder) {
  const { name, version, license } = JSON.parse(fs.readFileSync(path.join(folder, 'package.json'), 'utf8'))
  if (typeof license !== 'string') throw new Error(`${folder}/package.json names no licence: it cannot be bundled`)
  const texts = fs
    .readdirSync(folder)
    .filter(file => licenceFile.test(file))
    .sort()
    .map(file => `${fs.readFileSync(path.join(folder, file), 'utf8').trim()}\n`)
  return { name, version, license, texts }
}

/** For a package that names a license but ships no text, returns the text from another package. */
function textOf(license, name, packages) {
  const other = packages.find(each => each.license === license && each.texts.length > 0)
  // The MIT license text names its copyright holder, so it cannot be borrowed from another package.
  if (other === undefined || license !== 'Apache-2.0')
    throw new Error(`${name} ships no text of its licence (${license}): it cannot be bundled`)
  return `The text of this license is included under ${other.name}.\n`
}
