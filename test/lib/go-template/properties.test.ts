import t from 'tap'
import { formatFloat, toBytes, toText } from '../../../src/lib/go-template/index.js'
import fc from '../../support/fast-check.js'
import { propertyRuns } from '../../support/property-runs.js'
import { seeded } from '../../support/seeded.js'
import { render } from './render.js'

const holds =
  <Input>(input: fc.Arbitrary<Input>, check: (input: Input) => boolean) =>
  (): void => {
    fc.assert(fc.property(input, check), { numRuns: 300 })
  }

const text = fc.string({ unit: 'binary' })
const bytes = fc.uint8Array().map(array => Buffer.from(array).toString('latin1'))
const float = fc.double({ noNaN: true, noDefaultInfinity: true })

t.test('Go templates copy plain text unchanged, and bytes and floats round-trip through formatting', async t => {
  t.doesNotThrow(
    holds(bytes, given => toBytes(toText(given)) === given),
    'any bytes survive decoding',
  )
  t.doesNotThrow(
    holds(
      text.filter(given => !given.includes('{{')),
      given => render(given) === given,
    ),
    'text is copied',
  )
  t.doesNotThrow(
    holds(bytes, given => {
      const literal = [...given].map(char => `\\${char.charCodeAt(0).toString(8).padStart(3, '0')}`).join('')
      return toBytes(render(`{{${render(`{{printf "%q" "${literal}"}}`)}}}`)) === given
    }),
    '%q gives a literal for the same bytes',
  )
  t.doesNotThrow(
    holds(float, given =>
      [formatFloat(given, 'g'), formatFloat(given, 'f'), formatFloat(given, 'e', 16)].every(one =>
        Object.is(Number(one), given),
      ),
    ),
    'formatted floats parse to the same value',
  )
  t.doesNotThrow(
    holds(fc.integer({ min: 0 }), given => formatFloat(given / 7, 'f', 3) === (given / 7).toFixed(3)),
    'rounding agrees with toFixed where there is no tie',
  )
})

t.test('a random Go template either renders or fails with an error that has a line and column', async t => {
  const random = seeded(32)
  const pick = (items: readonly string[]): string => items[Math.floor(random() * items.length)] ?? ''
  const starts = [
    '',
    '',
    '',
    'if',
    'with',
    'range',
    'else',
    'else if',
    '$a :=',
    '$a =',
    'range $a, $b :=',
    'block "a"',
    'define',
    '-',
  ]
  const words = [
    ...'. $ $a .Tags .Meta .Size .Any.none .Nobody .Greet 1 -1 2.5 0x nil true "a" "%v%*[1]d%" `é` ( ) | , /* */ " \\ -'.split(
      ' ',
    ),
    ...'print printf index slice len eq lt and or not html include template break end }} {{'.split(' '),
  ]
  const several = (max: number, make: () => string): readonly string[] =>
    Array.from({ length: 1 + random() * max }, make)
  const action = (): string =>
    random() < 0.25 ? '{{end}}' : `{{${pick(starts)} ${several(3, () => pick(words)).join(pick([' ', ' ', ' ', '']))}}}`
  const results = Array.from({ length: propertyRuns(40_000) }, () => render(several(2, action).join(pick(['', ' x ']))))
  const errors = results.filter(result => result.startsWith('ERROR'))
  t.strictSame(
    errors.filter(error => !/^ERROR t:1:\d+: \S/.test(error)),
    [],
  )
  t.ok(results.length - errors.length > 100, 'some templates are valid')
})
