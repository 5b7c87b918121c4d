import fs from 'node:fs'
import t from 'tap'
import { deregister, memberLeft, memberRestarting, membersFailed, register } from '../../src/catalog/index.js'
import { statusLines } from '../../src/cli/status/lines.js'
import { painter, renderText } from '../../src/cli/output/style.js'
import { hours } from '../../src/lib/time/duration.js'
import { callerAllowed } from '../support/caller.js'
import { coloredParts, withoutColors } from '../support/colors.js'
import { idOf, newFleet } from './support.js'

t.test('the status names what is wrong, with one line for equal problems', async t => {
  const { catalog, clock, responses, voters, join, report, instance, status } = await newFleet(t)
  await catalog.execute(membersFailed([idOf('s3')], hours(1), clock.now() - 240_000))
  responses.delete(idOf('s3'))
  voters.pop()
  await join('old', '0.4.0')
  for (const [index, name] of ['web1', 'web2', 'web3', 'db'].entries()) {
    await join(name)
    if (name !== 'db') report(name, [{ since: clock.now() - index * 60_000 }])
  }
  report('db', [
    { code: 'config-overridden', subject: 'service "$&\u001b"' },
    { code: 'disk-nearly-full', subject: '/data' },
  ])
  await instance('x', 'pay', 'critical')
  await instance('x', 'cart', 'warning')
  await instance('x', 'mail', 'critical', '_service_maintenance:mail')
  await instance('x', 'fine', 'passing')
  t.equal(
    statusLines(await status()),
    `Servers   2 of 3 are healthy; one more failure stops writes. s3 failed 4m ago.
Agents    7 alive, 1 failed. 6 run 0.5.0, and 1 runs 0.4.0.
            old  no recent report
            s3   failed, since 4m
Files     4 agents do not run what their files say:
            3 agents (web1, web2, ...)  a.json:4 is invalid, since 2m
            db                          service "$&\\u001b" is overridden through the API, since 0s
Problems  on 1 agent:
            db  warning: the disk of /data is nearly full, since 0s
Services  pay has 0 of 1 healthy instances
          cart has 1 of 1 healthy instances, 1 with a warning
          mail has 0 of 1 healthy instances, 1 in maintenance: rebuild
Backups   the last snapshot is 41m old
`,
  )
})

t.test('the status always notes that an agent has more problems than it lists', async t => {
  const { join, report, status } = await newFleet(t)
  await join('web1')
  report(
    'web1',
    Array.from({ length: 50 }, (_, i) => ({ code: 'advisory-failing', subject: `check "c${i}"` })),
  )
  t.match(statusLines(await status()), /web1 +warning: it has more problems than a report holds\nServices/)
})

t.test('on a terminal, each verdict of the status has a color, and the layout is the same', async t => {
  const { catalog, clock, responses, join, report, instance, status } = await newFleet(t)
  const colors = async (): Promise<readonly string[]> => {
    const current = await status()
    const lines = (width: number, color: boolean): string =>
      renderText(statusLines(current, width, false, painter(color)))
    t.equal(withoutColors(lines(50, true)), lines(50, false))
    return coloredParts(lines(Infinity, true))
  }
  await instance('x', 'fine', 'passing')
  t.match(await colors(), [/^green: 3 of 3/, /^green: 3 alive/, /^green: every agent/, /^green: all are healthy/])
  await join('web1')
  t.match(await colors(), [/^green: 3 of 3/, /^yellow: 4 alive/, /^yellow: .* 1 is unknown/, /^green: all/])
  report('web1', [{ subject: '\u001b[32ma\u001b[0m' }, { code: 'disk-nearly-full' }])
  await catalog.execute(membersFailed([idOf('s3')], hours(1), clock.now()))
  responses.delete(idOf('s3'))
  await instance('x', 'pay', 'critical')
  await instance('x', 'cart', 'warning')
  t.match(await colors(), [
    /^red: 2 of 3/,
    /^red: 3 alive, 1 failed/,
    /^red: 1 agent does not run/,
    /^yellow: on 1 agent/,
    /^red: pay /,
    /^yellow: cart /,
  ])
})

t.test('the example in the manual is the output for such a fleet', async t => {
  const { catalog, clock, responses, join, report, instance, status } = await newFleet(t)
  const build = '0.8.0'
  for (const server of ['s1', 's2', 's3']) await join(server, build)
  await catalog.execute(membersFailed([idOf('s2')], hours(1), clock.now() - 240_000))
  responses.delete(idOf('s2'))
  const invalid = { subject: '/etc/muster/shop.json5:4', since: clock.now() - 12 * 60_000 }
  for (let i = 1; i <= 210; i++) {
    const name = i <= 40 ? `web-${i}` : `db-${i - 40}`
    await join(name, build)
    report(name, i <= 40 ? [invalid] : [], 's1', 1)
  }
  report('db-2', [{ code: 'config-overridden', subject: 'service "postgres"', since: clock.now() - hours(3) }])
  for (const node of ['x', 'y', 'z']) await instance(node, 'payments', 'critical')
  const [, example] = /\$ muster status\n([^`]+)/.exec(fs.readFileSync('docs/status.md', 'utf8')) ?? []
  t.equal(statusLines(await status()).replaceAll('s2', 'server2'), example)
})

t.test('the state is ok only if every agent has reported, and nothing needs action', async t => {
  const absence = { reason: 'restarting', since: 0, until: 1, leaves: false } as const
  const table: readonly (readonly [string, string, (fleet: Awaited<ReturnType<typeof newFleet>>) => unknown])[] = [
    [
      'ok',
      'a warning',
      ({ report }) => {
        report('c1', [{ code: 'config-warning' }])
      },
    ],
    [
      'ok',
      'an earlier report on another server',
      ({ report }) => {
        report('c1', [{}], 's2', 5000)
      },
    ],
    ['ok', 'an agent that has left', ({ catalog }) => catalog.execute(memberLeft(idOf('c1'), hours(1)))],
    [
      'ok',
      'a degraded service',
      ({ instance }) => Promise.all([instance('x', 'a', 'critical'), instance('y', 'a', 'passing')]),
    ],
    ['ok', 'maintenance', ({ instance }) => instance('x', 'a', 'critical', '_service_maintenance:a')],
    ['unknown', 'an agent without a report', ({ join }) => join('c2')],
    ['unknown', 'a restarting agent', ({ catalog }) => catalog.execute(memberRestarting(idOf('c1'), absence))],
    [
      'failing',
      'a later report on another server',
      ({ report }) => {
        report('c1', [{}], 's2')
      },
    ],
    [
      'failing',
      'a pending restart',
      ({ report }) => {
        report('c1', [{ code: 'restart-required' }])
      },
    ],
    [
      'failing',
      'any error',
      ({ report }) => {
        report('c1', [{ code: 'disk-full' }])
      },
    ],
    ['failing', 'a failed agent', ({ catalog }) => catalog.execute(membersFailed([idOf('c1')], hours(1)))],
    ['failing', 'a server that does not respond', ({ responses }) => responses.delete(idOf('s2'))],
    ['failing', 'a voter that is no member', ({ voters }) => voters.push({ id: idOf('s4'), node: 's4' })],
    ['failing', 'a service that is down', ({ instance }) => instance('x', 'a', 'critical')],
  ]
  for (const [expected, name, change] of table) {
    const fleet = await newFleet(t)
    await fleet.join('c1')
    fleet.report('c1', [], 's1', 1000)
    await change(fleet)
    t.equal((await fleet.status()).State, expected, name)
  }
})

t.test('a service that has left with its machine is down, but one that was removed before is not', async t => {
  const { catalog, join, instance, status } = await newFleet(t)
  await join('c1')
  for (const name of ['retired', 'lost'])
    await catalog.execute(register({ node: 'c1', id: idOf('c1'), address: '10.0.0.1', service: { name } }))
  await catalog.execute(deregister({ node: 'c1', serviceId: 'retired' }))
  await catalog.execute(memberLeft(idOf('c1'), hours(1)))
  t.match(
    statusLines(await status()),
    /3 alive, 1 left.*c1 +left the cluster.*Services +lost has no instance, because c1 is gone\nBackups/s,
  )
  await instance('x', 'web', 'critical')
  t.match(JSON.stringify(await status()), '?token=<hidden>', "a check's output is masked")
})

t.test('what a token may not read is unknown to it, and is not named', async t => {
  const { responses, join, report, instance, status } = await newFleet(t)
  await join('client')
  report('client', [{}])
  await instance('x', 'payments', 'critical')
  t.match(await status(callerAllowed()), { State: 'unknown', Filtered: true, Backups: { State: 'unknown' } })
  t.equal((await status(callerAllowed('agent:read:s*', 'service:read:*'))).State, 'unknown', 'it sees no instance')
  const withoutAgent = await status(callerAllowed('node:read:*'))
  t.match(withoutAgent, { State: 'unknown', Agents: { Unknown: [{ Code: 'denied' }] }, Summary: { Files: 'unknown' } })
  t.notMatch(JSON.stringify(withoutAgent), /a\.json|payments/)
  t.match((await status(callerAllowed('agent:read:client'))).Problems, [{ Message: 'a.json:4 is invalid' }])
  responses.delete(idOf('s2'))
  const anonymous = await status(callerAllowed())
  t.match(anonymous.Summary.Servers, 'A server does not respond.')
  t.notMatch(JSON.stringify(anonymous), /s\d|client|a\.json|payments/)
})

t.test('an instance in maintenance does not hide that all others are critical', async t => {
  const { instance, status } = await newFleet(t)
  await instance('x', 'web', 'critical', '_service_maintenance:web')
  await instance('y', 'web', 'critical')
  t.match(await status(), { State: 'failing', Services: { Down: 1, Maintenance: 0 } })
})

t.test('a failed server that still responds has its problems listed', async t => {
  const { catalog, report, status } = await newFleet(t)
  await catalog.execute(membersFailed([idOf('s3')], hours(1)))
  report('s3', [{ code: 'disk-full', subject: '/data' }], 's3')
  t.match(statusLines(await status()), /s3 +failed.*s3 +error: the disk of \/data is full/s)
  t.strictSame((await status(callerAllowed('node:read:*'))).Problems, [])
})

t.test('an age that means "never" is not printed', async t => {
  const { clock, report, status } = await newFleet(t)
  report('s1', [{ code: 'views-stale', subject: 'dc2', since: clock.now() - 2 ** 42 }])
  t.match(statusLines(await status()), /the cached data of dc2 is old\n/)
})
