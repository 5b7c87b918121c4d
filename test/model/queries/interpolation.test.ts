import t from 'tap'
import { parseInterpolation, type InterpolationScope } from '../../../src/model/queries/interpolation.js'
import fc from '../../support/fast-check.js'

const scope: InterpolationScope = {
  variables: { 'name.full': 'geo-db-eu', 'name.prefix': 'geo-', 'name.suffix': 'db-eu', 'agent.segment': '' },
  match: group => ['geo-db-eu', 'db', 'eu'][group] ?? '',
}

const filled = (text: string): string => parseInterpolation(text).fill(scope)

void t.test('a prepared query template interpolates variables, match(N) and literals in ${...}', t => {
  const cases: [string, string][] = [
    ['', ''],
    ['web', 'web'],
    ['${name.full}', 'geo-db-eu'],
    ['a-${name.prefix}${ name.suffix }-z', 'a-geo-db-eu-z'],
    ['${agent.segment}', ''],
    ['${match(1)}.${match( 2 )}.${match(0)}', 'db.eu.geo-db-eu'],
    ['${match(3)}${match(-1)}', ''],
    ['${"a \\"b\\" }${x"}', 'a "b" }${x'],
    ['${42}', '42'],
    ['$${name.full}', '${name.full}'],
    ['$$${name.full}', '$${name.full}'],
    ['$ { } $x', '$ { } $x'],
    ['a$${b}${name.prefix}', 'a${b}geo-'],
  ]
  for (const [text, wanted] of cases) t.equal(filled(text), wanted, text)
  t.end()
})

void t.test('an invalid ${...} in a prepared query template is rejected with its position', t => {
  const cases: [string, string][] = [
    ['${', 'character 3: expected a variable, match(N), a number or a quoted string, found end of string'],
    ['x${name.full', 'character 13: expected "}", found end of string'],
    ['${name.nope}', 'character 3: unknown variable accessed: name.nope'],
    ['${upper(name)}', 'character 3: unknown function called: upper'],
    ['${match}', 'character 8: expected "(", found "}"'],
    ['${match(name.full)}', 'character 9: expected the number of a group, found "n"'],
    ['${match(1}', 'character 10: expected ")", found "}"'],
    ['${1+1}', 'character 4: expected "}", found "+"'],
    ['${"open}', 'character 3: expected a variable, match(N), a number or a quoted string, found "\\""'],
    ['${}', 'character 3: expected a variable, match(N), a number or a quoted string, found "}"'],
  ]
  for (const [text, message] of cases) t.throws(() => parseInterpolation(text), { message }, text)
  t.end()
})

void t.test('any string in a prepared query template is interpolated or rejected with an error position', t => {
  const text = fc.string({
    unit: fc.constantFrom('$', '{', '}', '${', 'name.full', 'match(', '1', ')', '"', '\\', ' ', 'a', '\u{1f600}'),
    maxLength: 30,
  })
  fc.assert(
    fc.property(text, given => {
      if (!given.includes('${')) return filled(given) === given
      try {
        return typeof filled(given) === 'string'
      } catch (error) {
        return error instanceof Error && error.message.startsWith('character ')
      }
    }),
    { numRuns: 2000 },
  )
  t.pass()
  t.end()
})
