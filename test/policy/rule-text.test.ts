import t from 'tap'
import { readRules, ruleFor } from '../../src/policy/index.js'

const names = [
  'a"b',
  'a\\b',
  'two\nlines',
  'a${b',
  'a${b}',
  '} key_prefix "" { policy = "write" }',
  '${"',
  '\u2028\u0001',
  '# x',
]

t.test('a suggested ACL rule parses back to the same resource name, even with quotes or newlines in it', t => {
  const read = (rules: readonly string[]): readonly unknown[] =>
    readRules(rules.join('\n')).map(rule => [rule.match, rule.match !== 'whole' && rule.name, rule.level])
  const wanted = (name: string): readonly unknown[] => ['exact', name, 'read']
  const rules = names.map(name => ruleFor({ resource: 'key', access: 'read', name, isPrefix: false }))
  for (const [i, rule] of rules.entries()) t.strictSame(read([rule]), names.slice(i, i + 1).map(wanted))
  t.strictSame(read(rules), names.map(wanted), 'the rules also parse as one policy')
  t.strictSame(read(rules.toReversed()), names.toReversed().map(wanted))
  t.end()
})
