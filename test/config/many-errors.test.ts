import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { referenceDiagnostics } from '../../src/config/combine/service-references.js'
import { readContent } from '../../src/config/read/content.js'
import { contributionOf } from '../../src/config/combine/contribution.js'
import { entriesOf } from '../../src/config/complete/entries.js'
import { report, summary, validatePaths, validateText } from '../../src/config/index.js'
import type { ConfigFormat } from '../../src/config/index.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

// A file with thousands of errors must load as fast as a valid file. Instead of measuring time, these tests count the
// messages that are formatted, the names that are compared and the text that is quoted.
const shown = 100
const many = 3000
const each = <Item>(make: (i: number) => Item): Item[] => Array.from({ length: many }, (_, i) => make(i))
const keys = (make: (i: number) => readonly [string, unknown]): string => JSON.stringify(Object.fromEntries(each(make)))
const services = (make: (i: number) => object): string => JSON.stringify({ services: each(make) })

const cases: readonly (readonly [name: string, code: string, errors: number, text: string, format?: ConfigFormat])[] = [
  ['one ID for all services', 'duplicate-id', many - 1, services(() => ({ name: 'same' }))],
  ['one key repeated many times', 'duplicate-key', many - 1, `{${each(() => '"log_level": "INFO"').join()}}`],
  [
    'a duplicate key in each service',
    'duplicate-key',
    many,
    `{"services":[${each(i => `{"name":"s${i}","port":1,"port":2}`).join()}]}`,
  ],
  ['an unknown key in each service', 'unknown-key', many, services(i => ({ name: `s${i}`, prot: 1 }))],
  [
    'many unknown keys in one service',
    'unknown-key',
    many,
    `{"service":{"name":"x",${keys(i => [`prot${i}`, 1]).slice(1)}}`,
  ],
  ['unknown settings', 'unknown-key', many, keys(i => [`serv${i}`, 1])],
  ['a misspelled "name" in each service', 'unknown-key', many, services(i => ({ nmae: `s${i}` }))],
  ['wrong types', 'wrong-type', many, services(i => ({ name: `s${i}`, port: '80' }))],
  [
    'wrong types in a map',
    'wrong-type',
    many,
    JSON.stringify({ node_meta: Object.fromEntries(each(i => [`k${i}`, i])) }),
  ],
  ['bad URLs', 'bad-url', many, services(i => ({ name: `s${i}`, check: { http: 'x', interval: '10s' } }))],
  [
    'unknown services',
    'unknown-service',
    many,
    JSON.stringify({ checks: each(i => ({ name: `c${i}`, ttl: '10s', service_id: `s${i}` })) }),
  ],
  [
    'disabled scripts',
    'scripts-disabled',
    many,
    JSON.stringify({ checks: each(i => ({ name: `c${i}`, args: ['x'], interval: '10s' })) }),
  ],
  ['repeated HCL blocks', 'duplicate-key', many - 1, each(() => 'service { name = "same" }').join('\n'), 'hcl'],
]

for (const [name, code, errors, text, format = 'json'] of cases) {
  t.test(`for a config file with ${name}, ${shown} diagnostics are shown and the rest are counted`, t => {
    const { diagnostics } = validateText('web', text, format)
    t.strictSame([...new Set(diagnostics.slice(0, shown).map(diagnostic => diagnostic.code))], [code])
    // A problem that another file could resolve is only a warning.
    const warned = code === 'unknown-service' || code === 'scripts-disabled'
    const more = { errors: warned ? 0 : errors - shown, warnings: warned ? errors - shown : 0 }
    t.match(diagnostics.slice(shown), [{ severity: warned ? 'warning' : 'error', code: 'more-findings', more }])
    t.equal(diagnostics.length, shown + 1)
    t.equal(
      summary(diagnostics, 1),
      warned ? `0 errors, ${errors} warnings in 1 file` : `${errors} errors, 0 warnings in 1 file`,
    )
    t.end()
  })
}

t.test('thousands of config warnings do not hide an error, and are counted separately', t => {
  const list: object[] = each(i => ({ name: `s_${i}` }))
  list.push({ name: 'last', port: 'x' })
  const { diagnostics } = validateText('web', JSON.stringify({ services: list }), 'json')
  t.equal(summary(diagnostics, 1), `1 error, ${many} warnings in 1 file`)
  t.match(
    diagnostics.find(({ severity }) => severity === 'error'),
    { code: 'wrong-type' },
  )
  t.match(diagnostics.at(-1), { severity: 'warning', message: '… and 2,900 warnings more in this file' })
  t.end()
})

t.test('suggestions for unknown services use a bounded number of name comparisons', t => {
  let compared = 0
  class Counting extends Set<string> {
    override [Symbol.iterator](): SetIterator<string> {
      compared += this.size
      return super[Symbol.iterator]()
    }
  }
  const known = new Counting(each(i => `service-${i}`))
  const content = readContent(
    'web',
    JSON.stringify({ checks: each(i => ({ name: `c${i}`, ttl: '10s', service_id: `other-${i}` })) }),
    'json',
  )
  const contribution = contributionOf('web', content, entriesOf(content, { checkOutputMaxSize: 4096 }))
  compared = 0
  t.equal(referenceDiagnostics(contribution.checks, new Map(), known, false).length, shown + 1)
  t.ok(compared > 0 && compared <= 20_000, `${compared} comparisons`)
  t.end()
})

t.test('the text validation report reads a file once and shows only a short excerpt of a long line', t => {
  const text = services(i => ({ name: `s${i}`, port: '80' }))
  const { diagnostics } = validateText('web', text, 'json')
  let reads = 0
  const written = report('text', {
    diagnostics,
    files: ['web'],
    sourceOf: () => {
      reads++
      return text
    },
  })
  t.equal(reads, 1)
  t.ok(written.split('\n').every(line => line.length < 250))
  t.match(written, `${many} errors, 0 warnings in 1 file`)
  t.end()
})

t.test('the json, github, sarif and junit validation reports count the errors beyond the first 100', t => {
  const { diagnostics } = validateText(
    'web',
    services(i => ({ name: `s${i}`, port: '80' })),
    'json',
  )
  const input = { diagnostics, files: ['web'] }
  t.match(JSON.parse(report('json', input)), { Valid: false, Errors: many, Warnings: 0 })
  for (const form of ['github', 'sarif', 'junit'] as const)
    t.match(report(form, input), '2,900 errors more in this file', form)
  t.end()
})

const large = 'x'.repeat(5_000_000)
for (const [name, text] of [
  ['a duration', JSON.stringify({ check_update_interval: '1'.repeat(5_000_000) })],
  ['many units', JSON.stringify({ check_update_interval: '1h'.repeat(2_500_000) })],
  ['a URL', JSON.stringify({ check: { name: 'x', http: large, interval: '1s' } })],
  ['a name', JSON.stringify({ service: { name: large } })],
  ['a port', JSON.stringify({ service: { name: 'x', port: large } })],
  ['a key', JSON.stringify({ [large]: 1 })],
  ['a missing quote', `{"service":{"name":"${large}`],
  ['nesting', `{"a":${'['.repeat(10_000)}`],
] as const) {
  t.test(`an oversized config value (${name}) gives one short error`, t => {
    const [diagnostic, ...others] = validateText('web', text, 'json').diagnostics
    t.equal(diagnostic?.severity, 'error')
    t.ok((diagnostic?.message.length ?? 0) < 600)
    t.strictSame(others, [])
    t.end()
  })
}

t.test('a config file over 16 MiB is rejected with a hint to split it', t => {
  const file = path.join(temporaryDirectory(t), 'web.json')
  fs.writeFileSync(file, '')
  fs.truncateSync(file, 16 * 1024 * 1024 + 1)
  t.match(validatePaths([file]).diagnostics, [
    {
      code: 'too-large',
      message: `${file} has 16777217 bytes, more than the 16777216 allowed`,
      hint: 'split it into several files',
    },
  ])
  t.end()
})
