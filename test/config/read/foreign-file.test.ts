import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { diagnosticText, validatePaths, validateText } from '../../../src/config/index.js'
import { subjectsOf } from '../../../src/config/file-subjects.js'
import { readContent } from '../../../src/config/read/content.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'

const remedy = /ive the service files a directory of their own, or .* -config-file=/

const foreignFiles = {
  'composer.json': '{"name": "a/shop", "require": {"php": "^8"}, "scripts": {}, "config": {}}',
  'docker-bake.hcl': 'group "default" { targets = ["app"] }\nvariable "TAG" { default = "latest" }',
  'nest-cli.json': '{"$schema": "x", "collection": "@nestjs/schematics", "sourceRoot": "src"}',
  'package-lock.json': '{"name": "shop", "version": "1", "lockfileVersion": 3, "packages": {}}',
  'package.json': '{"name": "shop", "version": "1", "main": "a.js", "scripts": {}, "templateOSS": {}, "a": 1, "a": 2}',
  'tsconfig.build.json': '{"extends": "./tsconfig.json"}',
  'tsconfig.json': '{\n  // strict\n  "compilerOptions": { /* all */ "strict": true, },\n  "include": ["src"],\n}',
  'vercel.json': '{"rewrites": []}',
}

t.test("each of another program's files gets one error, which explains how to load only the service files", async t => {
  const folder = temporaryDirectory(t)
  for (const [name, text] of Object.entries({ ...foreignFiles, 'shop.json5': '{service: {name: "shop"}}' }))
    fs.writeFileSync(path.join(folder, name), text)
  const { diagnostics } = validatePaths([folder])
  t.strictSame(
    diagnostics.map(({ at, severity, code }) => [path.basename(at?.file ?? ''), severity, code]),
    Object.keys(foreignFiles).map(name => [name, 'error', 'unknown-key']),
  )
  for (const diagnostic of diagnostics) t.match(diagnosticText(diagnostic), remedy)
})

t.test('a file that may be meant for muster retains its precise errors', async t => {
  for (const [name, text, expected] of [
    ['package.json', '{service: {name: "package", prot: 1}, a: 1}', [/Did you mean "port"/, /"a" is not/]],
    ['package.json', '{servce: {name: "package"}, a: 1}', [/Did you mean "service"/, /"a" is not/]],
    ['package.json', '{kv: [], a: 1}', [/"a" is not/]],
    ['package.json', '{version: "1"}', []],
    ['a.json', '{datacenter: "dc1", a: 1, b: 2}', [/"a" is not/, /"b" is not/]],
    ['a.json', '{datacentre: "dc1", a: 1}', [/Did you mean "datacenter"/, /"a" is not/]],
    ['a.json', '{"acl.enabled": true, a: 1}', [/"enabled" inside "acl"/, /"a" is not/]],
    ['a.json', '{only_passing: true, a: 1}', [/inside "dns_config"/, /"a" is not/]],
    ['a.json', '{retry_join_ec2: {}, a: 1}', [/Consul 1\.0 replaced it/, /"a" is not/]],
    ['a.json', '{name: "web"}', [/the inside of a service/]],
    ['a.json', '{name: "web", wieghts: {}}', [/"name" is not/, /"wieghts" is not/]],
    ['a.json', '{$id: "muster.schema.json", title: "a"}', [/the schema for editors/]],
    ['<stdin>', '{a: 1, b: 2}', [/"a" is not/, /"b" is not/]],
  ] as const) {
    const found = validateText(name, text, 'json').diagnostics.map(diagnosticText)
    t.equal(found.length, expected.length, text)
    t.match(found, expected, text)
    t.notMatch(found.join('\n'), remedy, text)
  }
})

t.test("reading another program's file requires the same permissions as any file with an unknown key", async t => {
  const subjects = subjectsOf(readContent('package.json', foreignFiles['package.json'], 'json'))
  t.strictSame(subjects, [{ kind: 'unchecked' }, { kind: 'unknown' }])
})
