import t from 'tap'
import { withoutSecretValues } from '../../src/lib/syntax/secret-spans.js'

const cases: readonly (readonly [string, string])[] = [
  ['{ "token": "abc", "name": "abc" }', '{ "token": "***", "name": "abc" }'],
  ["acl = { tokens = { agent_token = 'a b' } }", "acl = { tokens = { agent_token = '***' } }"],
  ['"password": "a\\"b", "port": 1', '"password": "****", "port": 1'],
  [
    'header: {"X-Consul-Token": ["one", "two"], "Accept": ["x"]}',
    'header: {"X-Consul-Token": ["***", "***"], "Accept": ["x"]}',
  ],
  ['header { }-Key = ["abc"] } port = 1', 'header { ****************} port = 1'],
  ['header { }pikey = ["abc"] } port = 1', 'header { *****************} port = 1'],
  ['header { X-Key} = ["abc"] } port = 1', 'header { *****************} port = 1'],
  ['headers { }-Key = "abc" } port = 1', 'headers { ************" } port = 1'],
  ['header { X-Key = ["abc"] } args = ["a"]', 'header { X-Key = ["***"] } args = ["a"]'],
  ['args: ["--password=abc", "--api-token", "abc", "-v"]', 'args: ["--password=***", "--api-token", "***", "-v"]'],
  ['http: "http://me:abc@db/?token=abc&x=1"', 'http: "http://me:***@db/?token=***&x=1"'],
  ['secret = <<EOF\nabc\nEOF\nname = "x"', 'secret = *****\n***\n***\nname = "x"'],
  ['{"token":abc,"port":1}', '{"token":***,"port":1}'],
  ['password = two words\nport = 1', 'password = *********\nport = 1'],
  ['# old token: abc\n{\n}', '# old token: ***\n{\n}'],
  ['password = 1234', 'password = ****'],
  ['"pasword": "abc"', '"pasword": "***"'],
  ['"token":\n  "abc"', '"token":\n  "***"'],
  ['tokens { dns = "a"\n other = "b" }\nports { dns = 53 }', 'tokens { dns = "*"\n other = "*" }\nports { dns = 53 }'],
  ...[
    '{"name": "token-service", "port": 80, "token": ""}',
    'token_ttl = "30s"\nenable_token_persistence = true\nsecret_file = "/etc/a"',
    'weights { passing = 3 }\naddresses { dns = "127.0.0.1" }',
    '"tokens": [{"name": "web", "policies": ["a"]}]',
  ].map(text => [text, text] as const),
  ['"encrypt": "abc', '"encrypt": "***'],
  ['id: "0d7b4d0a-6f0e-4f9b-9f0a-6d1f5a3c2b10"', `id: "${'*'.repeat(36)}"`],
]

void t.test('each secret in a config file is masked with asterisks of the same length, in any syntax', async t => {
  for (const [text, shown] of cases) {
    t.equal(withoutSecretValues(text), shown)
    t.equal(withoutSecretValues(text).length, text.length)
  }
})

t.test('a path that ends in a secret word is no key', async t => {
  const source = '{\n  "join_token_file": "/etc/muster/join.token",\n  "retry_interval": "1s"\n}'
  t.equal(withoutSecretValues(source), source)
})
