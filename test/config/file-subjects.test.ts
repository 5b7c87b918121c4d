import t from 'tap'
import { subjectsOf } from '../../src/config/file-subjects.js'
import { readContent } from '../../src/config/read/content.js'

void t.test('what cannot be read from an invalid file requires the widest permissions', async t => {
  const cases: readonly (readonly [text: string, subjects: readonly string[]])[] = [
    ['{service: {name: "web"}}', ['service web']],
    ['{service: {name: "web", port: "x"}}', ['service web', 'unchecked']],
    ['{service: {name: "web", prot: 1}}', ['service web', 'unchecked']],
    ['{service: {name: 1}}', ['unchecked', 'unknown']],
    ['{servcie: {name: "web"}}', ['unchecked', 'unknown']],
    ['{services: "web"}', ['unchecked', 'unknown']],
    ['{service: {', ['unchecked', 'unknown']],
    ['{nodes: [{', ['any-node', 'unchecked', 'unknown']],
    ['{nodes: [{name: 1}]}', ['any-node', 'unchecked', 'unknown']],
    ['{nodes: [{name: "a", services: 1}]}', ['any-node', 'unchecked', 'unknown']],
    ['{kv: [{key: "a", value: ""}]}', ['key a']],
    ['{kv: [{value: ""}]}', ['prefix ']],
    ['{acl: {declared: {}}}', ['acl']],
  ]
  for (const [text, expected] of cases) {
    const subjects = subjectsOf(readContent('a.json', text, 'json'))
    const labels = subjects.map(one => ('name' in one ? `${one.kind} ${one.name}` : one.kind))
    t.strictSame([...new Set(labels)].sort(), expected, text)
  }
})
