import t from 'tap'
import { apiOrigin } from '../../../src/agent/sources/api/kind.js'
import { LocalState } from '../../../src/agent/local-state.js'
import { FirstFailureLog, logStatusChanges, summarizeOutput } from '../../../src/agent/checks/status-log.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { until } from '../../support/until.js'
import { check, putWithChecks, service } from '../definitions.js'
import { agentDirs, startNode } from '../node.js'

t.test('each status change of a check is logged once, and an output-only change is not logged', async t => {
  const log = new RecordingLog()
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  logStatusChanges(local, log)
  putWithChecks(local, service('web-1', { name: 'web', checks: [check('web-ttl')] }), apiOrigin)
  local.putCheck(check('disk'), apiOrigin, { status: 'passing', output: 'as before', reported: true })
  t.strictSame(log.lines, [], 'an initial or restored status is not logged')
  const cases = [
    { id: 'web-ttl', status: 'critical', output: 'the first result', line: undefined },
    {
      id: 'web-ttl',
      status: 'passing',
      output: '\n  all is well  \nand more',
      line: {
        level: 'info',
        fields: {
          check: 'web-ttl',
          service: 'web-1',
          name: 'web',
          old: 'critical',
          new: 'passing',
          output: 'all is well',
        },
      },
    },
    { id: 'web-ttl', status: 'passing', output: 'still', line: undefined },
    {
      id: 'web-ttl',
      status: 'warning',
      output: 'hot',
      line: {
        level: 'info',
        fields: { check: 'web-ttl', service: 'web-1', name: 'web', old: 'passing', new: 'warning', output: 'hot' },
      },
    },
    {
      id: 'web-ttl',
      status: 'critical',
      output: '\u001b[2J\rgone',
      line: {
        level: 'warn',
        fields: {
          check: 'web-ttl',
          service: 'web-1',
          name: 'web',
          old: 'warning',
          new: 'critical',
          output: '\\u001b[2J\\u000dgone',
        },
      },
    },
    {
      id: 'disk',
      status: 'critical',
      output: '',
      line: { level: 'warn', fields: { check: 'disk', old: 'passing', new: 'critical', output: '' } },
    },
  ] as const
  for (const { id, status, output, line } of cases) {
    local.setStatus(id, status, output)
    const lines = log.lines.splice(0).map(({ level, message, fields }) => ({ level, message, fields }))
    t.strictSame(
      lines,
      line === undefined ? [] : [{ ...line, message: 'check status changed' }],
      `${status}: ${output}`,
    )
  }
  t.equal(summarizeOutput('x'.repeat(1000)).length, 201)
})

t.test('a restart logs a status change for a TTL that expired meanwhile, but not for restored checks', async t => {
  const at = agentDirs(t)
  const lines = ({ log }: { readonly log: RecordingLog }) =>
    log.lines
      .filter(({ message }) => message === 'check status changed')
      .map(({ fields }) => [fields.check, fields.old, fields.new].join(' '))
  const first = await startNode(t, at)
  await first.agent.registerService({
    definition: service('web', { checks: [check('long'), check('short', { kind: { type: 'ttl', ttl: 2000 } })] }),
    replaceExistingChecks: false,
  })
  await first.agent.reportTtl('long', 'passing', '')
  await first.agent.reportTtl('short', 'passing', '')
  await first.agent.setMaintenance('web', true, 'move')
  t.strictSame(lines(first), ['long critical passing', 'short critical passing'])
  t.match(
    first.log.lines.filter(({ message }) => message === 'maintenance mode enabled'),
    [{ level: 'info', fields: { service: 'web', reason: 'move' } }],
  )
  const since = (node: typeof first) =>
    ['long', '_service_maintenance:web'].map(id => node.agent.checks().get(id)?.since)
  const sinceBefore = since(first)
  t.ok(sinceBefore.every(one => typeof one === 'number'))
  const end = Date.now() + 2050
  await first.stop()
  await until('the short TTL has run out', () => Date.now() > end)
  const second = await startNode(t, at, { catalog: first.catalog })
  t.strictSame(lines(second), ['short passing critical'])
  t.strictSame(since(second), sinceBefore)
  t.ok(Number(second.agent.checks().get('short')?.since) < end, 'critical since the expiry, not the restart')
  await second.agent.setMaintenance('web', false, '')
  t.equal(second.log.lines.filter(({ message }) => message === 'maintenance mode disabled').length, 1)
})

t.test('only the first result of a check is logged, if it is a failure and no status change', async t => {
  const log = new RecordingLog()
  const local = new LocalState({ discardOutput: false, now: () => 0 })
  const failures = new FirstFailureLog(local, log, new FakeClock())
  for (const [id, initial, results] of [
    ['fails', 'critical', ['critical', 'critical']],
    ['passes', 'critical', ['passing', 'critical', 'critical']],
    ['changes', 'passing', ['critical', 'critical']],
    ['stays', 'passing', ['passing']],
  ] as const) {
    local.putCheck(check(id, { status: initial }), apiOrigin)
    for (const status of results) {
      failures.record(id, status, '')
      local.setStatus(id, status, '')
    }
  }
  t.strictSame(
    log.lines.map(({ level, fields }) => [level, fields]),
    [['warn', { check: 'fails', status: 'critical', output: '' }]],
  )
})
