import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { diagnosticText, validatePaths, validateText } from '../../src/config/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

t.test('config diagnostics name the likely cause, such as a file in the wrong format', async t => {
  for (const [format, text, cause] of [
    ['hcl', 'service "web" { policy = "write" }', /^error .*looks like ACL rules/],
    ['json', '{"key_prefix": {"": {"policy": "read"}}}', /^error .*looks like ACL rules/],
    ['hcl', 'service { port = 80\n meta { policy = "write" } }', /^error .*needs "name"/],
    ['json', '# managed by a tool\n{}', /^error .*Comments start with \/\//],
    ['json', '# a comment\nservice:\n  name: a\n', /^error .*looks like YAML/],
    ['json', '---\nservice: {}\n', /^error .*looks like YAML/],
    ['json', '# a comment\nservice { name = "a" }', /^error .*looks like HCL/],
    ['json', '{\n<<<<<<< HEAD\na: 1\n=======\na: 2\n>>>>>>> b\n}', /^error .*Resolve the merge conflict/],
    ['json', '{a: 1\r\n=======\r\n}', /^error .*Resolve the merge conflict/],
    ['hcl', 'service {\n<<<<<<< HEAD\nport = 1\n}', /^error .*Resolve the merge conflict/],
    ['hcl', 'node_name = "a"\n>>>>>>> b\n', /^error .*Resolve the merge conflict/],
    ['json', '/*\n=======\n*/ {a: 1,,}', /^error .*Remove the extra comma/],
    ['json', '{ports: {http: 0}}', /^warning .*any free port; in Consul it turns the listener off/],
    ['json', '{telemetry: {dogstatsd_addr: "unix:///run/dsd.socket"}}', /^warning .*Unix socket/],
    ['json', '{recursors: ["dns.example", "dns.example:54"]}', /^$/],
  ] as const) {
    const found = validateText('a', text, format).diagnostics.map(one => `${one.severity} ${diagnosticText(one)}`)
    t.match(found.join('\n'), cause, text)
  }
})

t.test('validation reports a subdirectory whose config files are skipped, unless it is also passed in', async t => {
  const folder = temporaryDirectory(t)
  for (const file of ['a.json', 'services/b.json', 'tls/ca.pem', 'data/node-id', 'data/format.json']) {
    fs.mkdirSync(path.dirname(path.join(folder, file)), { recursive: true })
    fs.writeFileSync(path.join(folder, file), '{}')
  }
  const services = path.join(folder, 'services')
  const messages = (...paths: string[]): string[] => validatePaths(paths).diagnostics.map(({ message }) => message)
  t.strictSame(messages(folder), [`${services} is not read: subdirectories are not searched`])
  t.strictSame(messages(folder, services), [])
})

t.test('the warning for a YAML file does not suggest renaming it', async t => {
  const folder = temporaryDirectory(t)
  for (const file of ['a.json', 'b.yaml', 'c.YML', 'd.jsn']) fs.writeFileSync(path.join(folder, file), '{}')
  const hints = validatePaths([folder]).diagnostics.map(({ hint }) => hint)
  t.match(hints, [/^YAML is not supported/, /^YAML is not supported/, /^rename it/])
})
