import t from 'tap'
import { checkKinds } from '../../src/checks/schema/index.js'
import { createCheckRunner, type AliasedCheck } from '../../src/checks/index.js'
import type { CheckStatus } from '../../src/model/catalog/health.js'
import { FakeClock } from '../support/fake-clock.js'
import { definition, plainTls, someTcp } from './definition.js'
import type { CheckRunner } from '../../src/checks/runner.js'

/** A runner on a fake clock, its reports (`id status output`), the services it reaped, and fake alias targets. */
function setup() {
  const clock = new FakeClock()
  const reports: string[] = []
  const reaped: string[] = []
  const targets = new Map<string, readonly AliasedCheck[]>()
  const listeners = new Set<() => void>()
  const changed = (): void => {
    for (const run of listeners) run()
  }
  const runner: CheckRunner = createCheckRunner({
    clock,
    random: () => 0,
    concurrency: 10,
    tls: plainTls,
    reports: {
      report: (id: string, status: CheckStatus, output: string) => {
        reports.push(`${id} ${status} ${output}`.trim())
        changed()
      },
      reap: (serviceId: string, checkId: string) => {
        reaped.push(`${serviceId} ${checkId}`)
      },
    },
    aliases: {
      statusOf: alias => targets.get(alias.service) ?? 'absent',
      onChange: run => {
        listeners.add(run)
        return {
          close: () => {
            listeners.delete(run)
          },
        }
      },
    },
  })
  return { clock, reports, reaped, targets, listeners, changed, runner }
}

const ttl = (ms: number) => ({ type: 'ttl', ttl: ms }) as const
const alias = (service: string, node = '') => ({ type: 'alias', service, node }) as const

void t.test('a TTL check turns critical without updates', t => {
  void t.test('a TTL check without updates expires once, one TTL after its start', async t => {
    const { clock, reports, runner } = setup()
    runner.start(definition(ttl(10_000)))
    t.equal(runner.ttlDeadline('c'), clock.now() + 10_000)
    await clock.advance(9999)
    t.strictSame(reports, [])
    await clock.advance(30_000)
    t.strictSame(reports, ['c critical TTL expired'])
    t.equal(runner.ttlDeadline('c'), undefined)
  })
  void t.test('each update renews a TTL check, even an expired one, and expiry quotes the last output', async t => {
    const { clock, reports, runner } = setup()
    runner.start(definition(ttl(10_000), { outputMaxSize: 8 }))
    await clock.advance(8000)
    runner.heartbeat('c', 'passing', 'up')
    await clock.advance(8000)
    runner.heartbeat('c', 'warning', '0123456789')
    await clock.advance(10_000)
    runner.heartbeat('c', 'critical', '')
    t.strictSame(reports, [
      'c passing up',
      'c warning 01234567 ... (captured 8 of 10 bytes)',
      'c critical TTL expired (last output before timeout follows): 01234567 ... (captured 8 of 10 bytes)',
      'c critical',
    ])
    t.equal(runner.ttlDeadline('c'), clock.now() + 10_000)
  })
  void t.test('a restored TTL check resumes its saved deadline, but at most one TTL from now', async t => {
    const { clock, reports, runner } = setup()
    runner.start(definition(ttl(10_000), { id: 'soon' }), {
      status: 'passing',
      ttlExpires: clock.now() + 3000,
      output: 'was fine',
    })
    runner.start(definition(ttl(10_000), { id: 'shortened' }), { status: 'passing', ttlExpires: clock.now() + 99_000 })
    runner.start(definition(ttl(10_000), { id: 'over' }), { status: 'passing', ttlExpires: clock.now() - 1 })
    t.equal(runner.ttlDeadline('shortened'), clock.now() + 10_000)
    await clock.advance(1)
    t.strictSame(reports, ['over critical TTL expired'])
    await clock.advance(2999)
    t.equal(reports[1], 'soon critical TTL expired (last output before timeout follows): was fine')
    // A restart may restore an output that already has the expiry prefix.
    const expiredOutput = 'TTL expired (last output before timeout follows): was fine'
    runner.start(definition(ttl(10_000), { id: 'again' }), {
      status: 'critical',
      ttlExpires: clock.now() - 1,
      output: expiredOutput,
    })
    await clock.advance(1)
    t.equal(reports[2], `again critical ${expiredOutput}`)
  })
  void t.test('a TTL update is rejected for an unknown check or a check that is not a TTL check', async t => {
    const { runner } = setup()
    runner.start(definition(someTcp(60_000), { id: 'tcp' }))
    for (const id of ['tcp', 'absent', '']) {
      t.throws(
        () => {
          runner.heartbeat(id, 'passing', '')
        },
        { code: 'CHECK_NOT_TTL', message: `CheckID "${id}" does not have associated TTL`, status: 500 },
      )
    }
    await runner.close()
  })
  t.end()
})

void t.test('starting a running check again changes nothing, unless its kind or options differ', async t => {
  const { clock, reports, runner } = setup()
  runner.start(definition(ttl(10_000)))
  await clock.advance(6000)
  runner.start(definition(ttl(10_000)))
  runner.start(definition(ttl(10_000), { name: 'other words', written: { Name: 'other words' } }), {
    status: 'passing',
  })
  t.equal(runner.ttlDeadline('c'), clock.now() + 4000, 'the same TTL does not reset the deadline')
  runner.start(definition(ttl(20_000)))
  t.equal(runner.ttlDeadline('c'), clock.now() + 20_000, 'another TTL resets the deadline')
  runner.start(definition(alias('gone')))
  t.equal(runner.ttlDeadline('c'), undefined, 'another kind clears the deadline')
  t.strictSame(
    { ...runner.counts() },
    { ...Object.fromEntries(checkKinds.map(({ name }) => [name, 0])), alias: 1 },
    'every kind is counted',
  )
  await clock.advance(60_000)
  t.strictSame(reports, ['c critical Service gone could not be found on this node'])
  await runner.close()
  runner.start(definition(ttl(10_000)))
  t.equal(clock.pending, 0, 'nothing runs after close')
})

void t.test('an alias check mirrors the worst status of its target', t => {
  const check = (name: string, status: CheckStatus, output = ''): AliasedCheck => ({ name, status, output })
  for (const [name, found, expected] of [
    ['an alias check passes if its target has no checks', [], 'c passing No checks found.'],
    [
      'an alias check passes if all checks of its target pass',
      [check('a', 'passing'), check('b', 'passing')],
      'c passing All checks passing.',
    ],
    [
      'an alias check warns if a check of its target warns',
      [check('a', 'passing'), check('b', 'warning', 'hm')],
      'c warning Aliased check "b" failing: hm',
    ],
    [
      'an alias check is critical if its target has both a critical and a warning check',
      [check('a', 'warning', 'hm'), check('b', 'critical', 'no')],
      'c critical Aliased check "b" failing: no',
    ],
    [
      'an alias check ignores its own status',
      [{ ...check('self', 'critical'), id: 'c' }, check('a', 'passing')],
      'c passing All checks passing.',
    ],
    [
      'an alias check passes if it is the only check of its target',
      [{ ...check('self', 'critical'), id: 'c' }],
      'c passing No checks found.',
    ],
  ] as const) {
    void t.test(name, async t => {
      const { clock, reports, targets, runner } = setup()
      targets.set('db', found)
      runner.start(definition(alias('db')))
      await clock.advance(10)
      t.strictSame(reports, [expected])
    })
  }
  void t.test('an alias check is critical if its target does not exist', async t => {
    const { clock, reports, runner } = setup()
    runner.start(definition(alias('db', 'n2'), { id: 'a' }))
    runner.start(definition(alias('', 'n2'), { id: 'b' }))
    await clock.advance(10)
    t.strictSame(reports, [
      'a critical Service db could not be found on node n2',
      'b critical Node n2 could not be found',
    ])
  })
  void t.test(
    'an alias check is re-evaluated when its target changes and every minute, and emits a result only if it differs',
    async t => {
      const { clock, reports, targets, listeners, changed, runner } = setup()
      targets.set('db', [check('a', 'passing')])
      runner.start(definition(alias('db')))
      await clock.advance(10)
      changed()
      changed()
      await clock.advance(10)
      t.equal(reports.length, 1)
      targets.set('db', [check('a', 'critical', 'down')])
      changed()
      await clock.advance(1)
      t.equal(reports[1], 'c critical Aliased check "a" failing: down')
      targets.delete('db')
      await clock.advance(60_000)
      t.equal(reports.length, 3)
      runner.stop('c')
      t.equal(listeners.size, 0)
      t.equal(clock.pending, 0)
    },
  )
  void t.test('two alias checks that mirror each other eventually stop producing new results', async t => {
    const { clock, reports, targets, runner } = setup()
    const last = (id: string): string => reports.findLast(line => line.startsWith(`${id} `)) ?? `${id} critical `
    const seen = (id: string): AliasedCheck[] => [
      check(id, last(id).split(' ')[1] as CheckStatus, last(id).split(' ').slice(2).join(' ')),
    ]
    Object.defineProperty(targets, 'get', { value: (service: string) => seen(service) })
    runner.start(definition(alias('b'), { id: 'a', outputMaxSize: 200 }))
    runner.start(definition(alias('a'), { id: 'b', outputMaxSize: 200 }))
    await clock.advance(1000)
    const after = reports.length
    await clock.advance(1000)
    t.equal(reports.length, after)
  })
  t.end()
})

void t.test('deregister_critical_service_after reaps a service that stays critical', t => {
  void t.test(
    'deregister_critical_service_after counts from the first critical result; once due, it fires every 30 s',
    async t => {
      const { clock, reaped, runner } = setup()
      runner.start(definition(ttl(3_600_000), { deregisterCriticalServiceAfter: 60_000 }))
      await clock.advance(300_000)
      t.strictSame(reaped, [], 'the initial critical status does not start the timer')
      await clock.advance(5000)
      runner.heartbeat('c', 'critical', '')
      await clock.advance(80_000)
      runner.heartbeat('c', 'critical', 'still')
      t.strictSame(reaped, [])
      await clock.advance(5000)
      t.strictSame(reaped, ['web c'])
      await clock.advance(30_000)
      t.equal(reaped.length, 2)
      runner.stop('c')
      await clock.advance(300_000)
      t.equal(reaped.length, 2)
      t.equal(clock.pending, 0)
    },
  )
  void t.test('a deregister_critical_service_after of 0 never reaps', async t => {
    const { clock, reaped, runner } = setup()
    runner.start(definition(ttl(3_600_000), { deregisterCriticalServiceAfter: 0 }))
    runner.heartbeat('c', 'critical', '')
    await clock.advance(200_000)
    t.strictSame(reaped, [])
  })
  void t.test('a non-critical result or replacing the check resets deregister_critical_service_after', async t => {
    const { clock, reaped, runner } = setup()
    runner.start(definition(ttl(3_600_000), { deregisterCriticalServiceAfter: 60_000 }))
    runner.start(definition(ttl(3_600_000), { id: 'node', serviceId: '', deregisterCriticalServiceAfter: 60_000 }))
    runner.heartbeat('c', 'critical', '')
    runner.heartbeat('node', 'critical', '')
    await clock.advance(50_000)
    runner.heartbeat('c', 'warning', '')
    runner.heartbeat('c', 'critical', '')
    await clock.advance(50_000)
    runner.start(definition(ttl(3_600_001), { deregisterCriticalServiceAfter: 60_000 }))
    await clock.advance(200_000)
    t.strictSame(reaped, [])
  })
  t.end()
})
