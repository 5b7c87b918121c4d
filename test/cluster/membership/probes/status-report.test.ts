import t, { type Test } from 'tap'
import { applyStatusReport, register } from '../../../../src/catalog/index.js'
import { openReport, sealReport } from '../../../../src/cluster/membership/probes/sealed-report.js'
import type { StatusReport } from '../../../../src/model/catalog/status-report.js'
import { machine } from '../samples.js'
import { idOf, memoryCluster } from './cluster.js'

/** `c1` has the services `web` and `db`, each with a passing check, and reports `local.report`. */
async function withServices(t: Test) {
  const cluster = await memoryCluster(t, { servers: 2, clients: 2 })
  const { catalog } = cluster
  const local: { report?: StatusReport } = {}
  cluster.kill('c1')
  void cluster.start('c1', {}, { machine: { ...machine, statusReport: () => local.report } })
  for (const name of ['web', 'db']) {
    const checks = [{ id: name, name, serviceId: name, status: 'passing' }]
    await catalog.execute(
      register({ node: 'c1', address: '10.0.1.1', skipNodeUpdate: true, service: { name }, checks }),
    )
  }
  const entries = () => [
    ...catalog.services.ofNode('c1').map(({ id }) => id),
    ...catalog.checks.ofNode('c1').map(({ id, status }) => `${id} ${status}`),
  ]
  return { ...cluster, local, entries }
}

const unchanged = ['db', 'web', 'db passing', 'serfHealth passing', 'web passing']

void t.test('a node that only a witness reaches reports failures, recoveries, maintenance and removals', async t => {
  const { cut, serverNames, watch, local, entries } = await withServices(t)
  cut(['c1'], serverNames)
  await watch(12_000)
  const steps: readonly (readonly [StatusReport, readonly string[]])[] = [
    [{ checks: [['web', 'web', 'critical']] }, ['db', 'web', 'db passing', 'serfHealth passing', 'web critical']],
    [
      {
        checks: [
          ['web', 'web', 'passing'],
          ['maint', 'db', 'critical'],
        ],
      },
      ['db', 'web', 'db passing', 'maint critical', 'serfHealth passing', 'web passing'],
    ],
    [{ checks: [['db', 'db', 'passing']], services: ['db'] }, ['db', 'db passing', 'serfHealth passing']],
  ]
  for (const [report, expected] of steps) {
    local.report = report
    t.strictSame(await watch(4500), {})
    t.strictSame(entries(), expected)
  }
})

void t.test('a report registers nothing but critical checks, and does not change the liveness check', async t => {
  const { cut, serverNames, watch, local, entries } = await withServices(t)
  cut(['c1'], serverNames)
  local.report = {
    services: ['web', 'db', 'new'],
    checks: [
      ['web', 'web', 'passing'],
      ['db', 'db', 'passing'],
      ['new', 'new', 'critical'],
      ['extra', 'web', 'passing'],
      ['serfHealth', '', 'critical'],
    ],
  }
  await watch(15_000)
  t.strictSame(entries(), unchanged)
})

void t.test('a report that arrives after the agent is back changes nothing', async t => {
  const { catalog, entries } = await withServices(t)
  await catalog.execute(applyStatusReport(idOf('c1'), { checks: [], services: [] }, 0))
  t.strictSame(entries(), unchanged)
})

void t.test('a witness can neither read, change nor replay a report', t => {
  const report: StatusReport = { checks: [['secret-check', '', 'critical']] }
  const sealed = sealReport('key', 'nonce', report)
  t.strictSame(openReport('key', 'nonce', sealed), report)
  const bytes = Buffer.from(sealed, 'base64')
  t.notOk(bytes.includes('secret-check'))
  const changed = Buffer.from(bytes.map((byte, at) => (at === 45 ? byte ^ 1 : byte))).toString('base64')
  const attempts = [
    ['other', 'nonce', sealed],
    ['key', 'later', sealed],
    ['key', 'nonce', changed],
    ['key', 'nonce', 'AA'],
  ] as const
  for (const [key, nonce, text] of attempts) t.equal(openReport(key, nonce, text), undefined)
  t.end()
})
