import assert from 'node:assert/strict'
import t from 'tap'
import type { ConfigLoad } from '../../src/config/index.js'
import fc from '../support/fast-check.js'
import { openConf } from './support.js'
import { planAtOnce } from './at-once.js'

const service = (name: string, more: object = {}) => ({ service: { name, check: { ttl: '1m' }, ...more } })

const outcome = ({ files, diagnostics, settings, settingsRejected, declared }: ConfigLoad) => ({
  files,
  diagnostics,
  settings,
  settingsRejected,
  services: new Map(declared.services),
  checks: new Map(declared.checks),
  secretFiles: declared.configFiles.secretFiles,
})

t.test('a plan predicts the result of a reload', t => {
  const conf = openConf(t, { 'port.txt': '80' }, ['-dev'], { expandFrom: {} })
  const content = fc.constantFrom<unknown>(
    '',
    '{',
    service('web'),
    service('web', { port: 2 }),
    service('api'),
    service('api', { prot: 1 }),
    service('not_in_dns'),
    service('job', { check: { args: ['true'], interval: '1m' } }),
    service('db', { tags: [`\${file:${conf.path('port.txt')}}`] }),
    { check: { name: 'extra', service_id: 'web', ttl: '1m' } },
    { check_output_max_size: 10 },
    { enable_local_script_checks: true },
    { log_level: 'warn', ...service('mixed') },
    undefined,
  )
  const edit = fc.tuple(fc.constantFrom('a.json', 'b.json', 'c.json', 'd.json', 'e.json'), content)
  conf.load()
  fc.assert(
    fc.property(fc.array(edit, { maxLength: 2 }), edits => {
      for (const [name, value] of edits) {
        conf.write(name, value ?? '')
        if (value === undefined) conf.remove(name)
      }
      const expected = outcome(planAtOnce(conf.source, 0))
      assert.deepEqual(outcome(conf.load()), expected)
    }),
    { numRuns: 400, endOnFailure: true },
  )
  t.pass()
  t.end()
})

t.test('a new file reuses the results of the files around it', t => {
  const conf = openConf(t, { 'a.json': service('a'), 'c.json': service('c') })
  conf.load()
  const [a, c] = conf.load().files
  const { files } = conf.change({ 'b.json': service('b') })
  t.equal(files[0], a)
  t.equal(files[2], c)
  t.end()
})
