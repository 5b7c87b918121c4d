import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { diagnosticText, validatePaths } from '../../src/config/index.js'
import type { Diagnostic } from '../../src/config/index.js'

// Each file under bad/ says itself what must be found in it: `expect LINE:COLUMN CODE TEXT`, TEXT being a part of the
// finding. A folder under bad/ is read as one. Files under good/ must be without a finding.
const root = 'test/fixtures/config'

interface Expectation {
  readonly location: string
  readonly code: string
  readonly text: string
}

const expectations = (file: string): Expectation[] =>
  [...fs.readFileSync(file, 'utf8').matchAll(/^(?:\/\/|#)? ?expect (\d+:\d+) (\S+)(?: (.*))?$/gm)].map(
    ([, location = '', code = '', text = '']) => ({ location: `${file}:${location}`, code, text }),
  )

const filesUnder = (entry: string): string[] =>
  fs.statSync(entry).isDirectory()
    ? fs
        .readdirSync(entry)
        .sort()
        .map(name => path.join(entry, name))
    : [entry]

const found = (diagnostic: Diagnostic): string =>
  `${locationOf(diagnostic)} ${diagnostic.code} ${diagnosticText(diagnostic)}`
const locationOf = ({ at }: Diagnostic): string => (at === undefined ? '' : `${at.file}:${at.line}:${at.column}`)

for (const name of fs.readdirSync(path.join(root, 'bad'))) {
  const entry = path.join(root, 'bad', name)
  t.test(`the fixture bad/${name} gives exactly its expected diagnostics`, t => {
    const expected = filesUnder(entry).flatMap(expectations)
    t.ok(expected.length > 0, 'carries an expectation')
    const { diagnostics } = validatePaths([entry])
    const missing = expected.filter(
      ({ location, code, text }) =>
        !diagnostics.some(
          diagnostic =>
            locationOf(diagnostic) === location
            && diagnostic.code === code
            && diagnosticText(diagnostic).includes(text),
        ),
    )
    t.strictSame(missing, [], `all of these are found: ${diagnostics.map(found).join('\n')}`)
    t.equal(diagnostics.length, expected.length, `nothing else is found: ${diagnostics.map(found).join('\n')}`)
    t.end()
  })
}

for (const name of fs.readdirSync(path.join(root, 'good'))) {
  t.test(`the fixture good/${name} gives no diagnostics`, t => {
    t.strictSame(validatePaths([path.join(root, 'good', name)]).diagnostics.map(found), [])
    t.end()
  })
}
