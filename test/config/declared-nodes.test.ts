import t from 'tap'
import type { PlanReport } from '../../src/agent/index.js'
import { changeDetails, difference } from '../../src/config/index.js'
import { ConfigFilter } from '../../src/http/access/config-filter.js'
import { SecretValues } from '../../src/lib/text/secret-values.js'
import { callerAllowed } from '../support/caller.js'
import { findings, openConf } from './support.js'

const node = (fields: object = {}) => ({ nodes: [{ name: 'rds', address: 'db.example.com', ...fields }] })
const script = node({ service: { name: 'db', check: { args: ['true'], interval: '5s' } } })

for (const [what, settings, declared, expected] of [
  ['a node on a client agent', { server: false, retry_join: ['192.0.2.1'] }, node(), '1:11 error servers-only'],
  ["the server's own name", { node_name: 'RDS' }, node(), '1:19 error own-node'],
  ['a script while scripts are disabled', {}, script, '1:91 error scripts-disabled'],
] as const)
  t.test(`${what} is an error that prevents the first start`, t => {
    const files = { 'agent.json': { bind_addr: '127.0.0.1', ...settings }, 'data.json': declared }
    const load = openConf(t, files).load()
    t.strictSame([findings(load), load.mayStart, load.declared.objects.size], [[`data.json:${expected}`], false, 0])
    t.end()
  })

t.test('keys that need an agent are warnings and have no effect', t => {
  const check = { ttl: '5s', token: 'b', deregister_critical_service_after: '30s' }
  const service = { name: 'db', token: 'a', enable_tag_override: true, check }
  const load = openConf(t, { 'data.json': node({ service }) }).load()
  t.strictSame(
    load.diagnostics.map(({ severity, code, key }) => `${severity} ${code} ${key}`).sort(),
    ['check.deregister_critical_service_after', 'check.token', 'enable_tag_override', 'token'].map(
      key => `warning no-effect nodes[0].service.${key}`,
    ),
  )
  t.hasStrict(load.declared.objects.get('node/rds')?.definition, {
    services: [{ enableTagOverride: false }],
    checks: [{ token: '', deregisterCriticalServiceAfter: undefined }],
  })
  t.end()
})

t.test('HCL declares the same node as JSON, and a plan names the services and checks that change', t => {
  const db = { name: 'db', check: { ttl: '5s' } }
  const check = { id: 'up', ttl: '5s' }
  const conf = openConf(t, { 'data.json': node({ services: [db, { name: 'old' }], check }) })
  const before = conf.load()
  const hcl = `nodes {
    name = "rds"
    address = "db.example.com"
    services {
      name = "db"
      check { ttl = "9s" }
    }
    services { name = "new" }
    check {
      id = "up"
      ttl = "5s"
    }
  }
  `
  const after = openConf(t, { 'data.hcl': hcl }).load()
  t.strictSame(
    difference(before.declared, after.declared).map(one => [one.op, one.id, ...changeDetails(one, new SecretValues())]),
    [['change', 'rds', 'remove service old', 'change check service:db', 'add service new']],
  )
  t.end()
})

t.test('a file or change with an external node requires node:read on it and service:read on its services', t => {
  const conf = openConf(t, { 'data.json': {} })
  const before = conf.load()
  const after = conf.change({ 'data.json': node({ service: { name: 'db' } }) })
  const report = { ...after, changes: difference(before.declared, after.declared) } as unknown as PlanReport
  const agent = { settings: { nodeName: 'n1' }, services: () => new Map() } as never
  for (const [permissions, shown] of [
    [['node:read:rds'], 0],
    [['node:read:n1', 'service:read:*'], 0],
    [['node:read:rds', 'service:read:db'], 1],
  ] as const) {
    const filter = new ConfigFilter(callerAllowed(...permissions), agent)
    t.strictSame([filter.files(report.files).length, filter.plan(report).changes.length], [shown, shown])
    t.equal(filter.canReadText('{ nodes: [{ name: "rds" '), false)
  }
  t.end()
})
