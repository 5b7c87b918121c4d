// Editors mark comments, bare keys and trailing commas in a file named .json as errors, although muster accepts them.
import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { tryParseJson } from '../../src/lib/data/plain-data.js'
import { documents } from '../support/documents.js'
import { readText } from '../support/read-text.js'

const name = String.raw`(?<name>\S+\.json)(?!\w)`

/** The ways in which an example gives the content of a file. */
const forms = [
  String.raw`(?:echo|printf) (?<quote>['"])(?<text>(?:(?!\k<quote>)[^\\]|\\.)*)\k<quote> *(?:>|\| *(?:sudo )?tee) *${name}`,
  String.raw`(?:>|tee) *${name} *<<-? *'?(?<end>\w+)'?\n(?<text>[^]*?)\n\s*\k<end>$`,
  String.raw`<<-? *'?(?<end>\w+)'? *> *${name}\n(?<text>[^]*?)\n\s*\k<end>$`,
  String.raw`'(?<text>\{[^']*)' *\| *Set-Content ${name}`,
  // A block whose first line names the file, and an entry of a ConfigMap.
  String.raw`^\x60{3}\w*\n(?<text>// *${name}[^]*?)^\x60{3}`,
  String.raw`^(?<indent> *)${name}: \|-?\n(?<text>(?:\k<indent> .*\n|\n)*)`,
].map(source => new RegExp(source, 'gm'))

const filesIn = (text: string) =>
  forms
    .flatMap(form => [...text.matchAll(form)])
    .map(({ groups }) => ({ name: groups?.name, text: groups?.text ?? '' }))

/** Shell variables stand for numbers or parts of strings. */
const isStrict = (text: string): boolean =>
  [text, text.replaceAll('\\"', '"')].some(one => tryParseJson(one.replaceAll(/\$\w+/g, '1')) !== undefined)

const shipped = ['conf.example', 'packaging', 'monitoring', 'schemas', 'docs']
  .flatMap(folder => fs.readdirSync(folder, { recursive: true }).map(one => path.join(folder, String(one))))
  .filter(file => fs.statSync(file).isFile() && !/\.(md|png)$/.test(file))
  .map(file => ({ name: file, text: readText(file) }))

t.test('every shipped file named .json is strict JSON', async t => {
  const files = shipped.filter(({ name }) => name.endsWith('.json'))
  t.ok(files.some(({ name }) => name.endsWith('web3.json')))
  for (const { name, text } of files) t.not(tryParseJson(text), undefined, name)
})

t.test('every file named .json that an example writes is strict JSON', async t => {
  const written = [...documents, ...shipped].flatMap(page =>
    filesIn(page.text).map(file => ({ page: page.name, ...file })),
  )
  t.ok(written.length >= 6, 'the examples are recognized')
  for (const { page, name, text } of written) t.ok(isStrict(text), `${page}: ${name}`)
})
