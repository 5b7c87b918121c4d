import fs from 'node:fs'
import path from 'node:path'
import t from 'tap'
import { validatePaths, validateText } from '../../src/config/index.js'
import type { Validation } from '../../src/config/index.js'
import { EmptyArray } from '../support/empty.js'
import { temporaryDirectory } from '../support/temporary-directory.js'

// Each config is valid as one file of a larger configuration, but invalid as the only file of a directory.
const partialConfigs: readonly (readonly [
  name: string,
  code: string,
  content: object,
  counts: readonly [services: number, checks: number],
])[] = [
  [
    'a script check with scripts disabled',
    'scripts-disabled',
    { service: { name: 'web', check: { args: ['/bin/true'], interval: '10s' } } },
    [1, 1],
  ],
  [
    'a node script check with scripts disabled',
    'scripts-disabled',
    { check: { name: 'x', args: ['/bin/true'], interval: '10s' } },
    [0, 1],
  ],
  [
    'a check of an undeclared service',
    'unknown-service',
    { check: { name: 'x', ttl: '10s', service_id: 'web' } },
    [0, 1],
  ],
  ['bootstrap_expect without server', 'bootstrap', { bootstrap_expect: 3 }, [0, 0]],
  ['bootstrap without server', 'bootstrap', { bootstrap: true }, [0, 0]],
  ['retry_join_wan without server', 'client-mode', { retry_join: ['10.0.0.1'], retry_join_wan: ['10.1.0.1'] }, [0, 0]],
]

const found = ({ diagnostics }: Validation): string[] => diagnostics.map(({ severity, code }) => `${severity} ${code}`)

for (const [name, code, content, [services, checks]] of partialConfigs) {
  t.test(`${name} is a warning when validating its file alone, and an error when validating its directory`, t => {
    const folder = temporaryDirectory(t)
    const file = path.join(folder, 'part.json')
    const text = JSON.stringify(content)
    fs.writeFileSync(file, text)
    const counts = { services, checks }
    for (const [how, validation] of [
      ['a path', validatePaths([file])],
      ['a string', validateText('part.json', text, 'json')],
    ] as const) {
      t.strictSame(found(validation), [`warning ${code}`], how)
      t.match(validation, counts, how)
    }
    t.strictSame(found(validatePaths([folder])), [`error ${code}`])
    t.end()
  })
}

t.test('validating a single config file reports an error, not a warning, if no other file could fix it', t => {
  for (const content of [
    { server: false, bootstrap_expect: 3 },
    { server: false, retry_join_wan: ['10.1.0.1'] },
    { service: { nmae: 'web' } },
    { server: true, bootstrap: true, bootstrap_expect: 3 },
  ]) {
    t.match(found(validateText('part.json', JSON.stringify(content), 'json')), [/^error/], JSON.stringify(content))
  }
  t.end()
})

t.test('the number of checks that validation reports includes checks nested in services', t => {
  const service = {
    name: 'web',
    check: { ttl: '10s' },
    checks: [{ ttl: '20s' }, { tcp: '127.0.0.1:1', interval: '10s' }],
  }
  const text = JSON.stringify({ service, checks: [{ name: 'node', ttl: '10s' }] })
  const file = path.join(temporaryDirectory(t, { 'web.json': text }), 'web.json')
  t.match(validatePaths([path.dirname(file)]), { services: 1, checks: 4, diagnostics: EmptyArray })
  t.match(validateText('web.json', text, 'json'), { services: 1, checks: 4, diagnostics: EmptyArray })
  t.end()
})

t.test('a misspelled required config key is reported as unknown, and not also as missing', t => {
  for (const content of [
    { service: { nmae: 'web' } },
    { service: { name: 'web', tagged_addresses: { lan: { adress: '10.0.0.1' } } } },
    { watches: [{ typ: 'key', key: 'a', args: ['true'] }] },
  ])
    t.strictSame(
      found(validateText('web.json', JSON.stringify(content), 'json')),
      ['error unknown-key'],
      JSON.stringify(content),
    )
  t.strictSame(
    found(validateText('web.json', '{"service":{"prot":1}}', 'json')),
    ['error missing-key', 'error unknown-key'],
    'an unrelated unknown key does not hide a missing key',
  )
  t.end()
})

t.test('validation warns about a cycle of alias checks, within one config file and across files', t => {
  const alias = (name: string, of: string): object => ({ name, check: { alias_service: of } })
  const message = 'the alias checks form a cycle: "a" -> "b" -> "a"'
  t.match(
    validateText('web.json', JSON.stringify({ services: [alias('a', 'b'), alias('b', 'a')] }), 'json').diagnostics,
    [{ severity: 'warning', code: 'alias-circle', message, at: { line: 1, column: 14 } }],
  )
  const folder = temporaryDirectory(t, {
    'a.json': JSON.stringify({ service: alias('a', 'b') }),
    'b.json': JSON.stringify({ service: alias('b', 'a') }),
  })
  t.match(validatePaths([folder]).diagnostics, [
    { severity: 'warning', code: 'alias-circle', message, at: { file: path.join(folder, 'a.json'), line: 1 } },
  ])
  t.strictSame(
    found(
      validateText(
        'web.json',
        JSON.stringify({ services: [alias('a', 'b'), { name: 'b', check: { ttl: '1s' } }] }),
        'json',
      ),
    ),
    [],
  )
  t.end()
})

t.test('validation warns about a service address that DNS cannot serve', t => {
  for (const address of ['10.1.2.3:80', '[fd00::1]', 'a b', 'fe80::1%eth0', 'http://web', 'host..dots']) {
    const text = JSON.stringify({ service: { name: 'web', address, tagged_addresses: { wan: { address } } } })
    t.strictSame(found(validateText('web.json', text, 'json')), ['warning dns-address', 'warning dns-address'], address)
  }
  t.end()
})
