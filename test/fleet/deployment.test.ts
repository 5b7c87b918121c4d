import t, { type Test } from 'tap'
import type { Problem, ProblemCode } from '../../src/lib/problem.js'
import { memberLeft, membersFailed, publishDigest, register, setOrigin } from '../../src/catalog/index.js'
import { firstObstacle, statusLines } from '../../src/cli/status/lines.js'
import { waitForStatus } from '../../src/cli/status/wait.js'
import { readDeploymentReport } from '../../src/fleet/deployment-report.js'
import type { DeploymentReport, Finding, StatusQuery } from '../../src/fleet/index.js'
import { MusterError } from '../../src/lib/errors.js'
import { hours } from '../../src/lib/time/duration.js'
import { declaredNodeId } from '../../src/model/catalog/declared.js'
import type { FleetStatus } from '../../src/model/fleet-status.js'
import { callerAllowed } from '../support/caller.js'
import { idOf, newFleet } from './support.js'

const runs = (running: string, onDisk = running, directory = 'conf') => ({ directory, running, onDisk })
const findings = (one: Partial<Finding>, list = 'suspects') => ({
  suspects: [],
  unverified: [],
  [list]: [{ state: 'failed', kind: 'check', id: 'c', service: 'web', node: '', ...one }],
})
const own = (one: Partial<Finding>, list?: string) => ({ own: findings(one, list) })
const gate = { nodes: ['WEB-*'], revision: 'new', isSettled: true }

/** Two machines run the revision. Elsewhere, a server, a file and a service have trouble. */
async function deployedFleet(t: Test) {
  const fleet = await newFleet(t)
  for (const name of ['web-1', 'web-2', 'db']) {
    await fleet.join(name, '0.6.0')
    await fleet.instance(name, name === 'db' ? 'db' : 'web', name === 'db' ? 'critical' : 'passing')
    fleet.deploy(name, { revisions: [runs('new')] }, name === 'db' ? [{}] : [])
  }
  fleet.responses.delete(idOf('s3'))
  const verdict = async (query: Partial<StatusQuery> = {}): Promise<string> => {
    const { State, Unmet, Agents } = await fleet.status(undefined, { ...gate, ...query })
    return [State, ...[...Unmet, ...Agents.Unknown].map(({ Code }) => Code)].join(' ')
  }
  return { ...fleet, verdict }
}

t.test('a deployment passes only if the report of each selected agent proves it', async t => {
  const { deploy, verdict } = await deployedFleet(t)
  const check = (service: string) => own({ service })
  const table: readonly (readonly [string, Partial<DeploymentReport>, Partial<StatusQuery>?])[] = [
    ['ok', {}],
    ['failing revision', { revisions: [] }],
    ['ok', { revisions: [] }, { revision: undefined }],
    ['failing revision', { revisions: [runs('old')] }],
    ['failing revision', { revisions: [runs('old')] }, { isSettled: false }],
    ['failing revision', { revisions: [runs('old', 'new')] }, { revision: undefined }],
    ['failing revision', { revisions: [runs('new', 'newer')] }],
    ['failing revision', { revisions: [runs('new', '')] }],
    ['ok', { revisions: [runs('x', 'x', 'other'), runs('new')] }],
    ['failing revision', { revisions: [runs('x', 'y', 'other'), runs('new')] }],
    ['failing pending', { pending: ['a code of a later release'] }],
    [
      'ok',
      { revisions: [runs('old', 'new')], pending: ['sync'] },
      { nodes: ['web-1'], revision: undefined, isSettled: false },
    ],
    ['failing check', check('other')],
    ['failing watch', own({ kind: 'watch', service: '' })],
    ['ok', own({ state: 'maintenance' }, 'unverified')],
    ['ok', { templateLag: 0, revisionAge: 1000 }],
    ['failing pending', { templateLag: 0, revisionAge: 500 }],
    ['failing pending', { templateLag: 3000, revisionAge: 2000 }],
    ['ok', check('other'), { services: ['Web'] }],
    ['failing check', check('web'), { services: ['Web'] }],
    ['failing check', check(''), { services: ['web'] }],
    ['ok', {}, { nodes: [], services: ['web'] }],
    ['failing no-match', {}, { nodes: ['web-?', 'wbe-*'] }],
    ['failing no-match', {}, { services: ['web', 'db'] }],
    ['failing no-match', {}, { nodes: [], services: ['nothing'] }],
  ]
  for (const [expected, report, query] of table) {
    deploy('web-1', { revisions: [runs('new')], ...report })
    t.equal(await verdict(query), expected, JSON.stringify([report, query]))
  }
})

t.test('one critical instance fails the wait, unless it is in maintenance', async t => {
  const { instance, verdict } = await deployedFleet(t)
  await instance('web-1', 'web', 'critical')
  t.equal(await verdict(), 'failing critical')
  t.equal(await verdict({ isSettled: false }), 'ok', 'the service is only degraded')
  await instance('web-1', 'web', 'critical', '_service_maintenance:web')
  t.equal(await verdict(), 'ok')
})

t.test('an earlier failure is ignored only on request', async t => {
  const { instance, deploy, status, verdict } = await deployedFleet(t)
  const lenient = { ignoresEarlierFailures: true }
  for (const node of ['web-1', 'web-2']) await instance(node, 'web', 'critical')
  deploy('web-1', { revisions: [runs('new')], ...own({ state: 'failed-earlier' }, 'unverified') })
  t.strictSame([await verdict(), await verdict(lenient)], ['failing critical', 'ok'])
  const lines = statusLines(await status(undefined, { ...gate, ...lenient }))
  t.match(lines, /^Unverified .*\n +web-1 +check "c" was already failing$/m)
})

// Needed for a rolling upgrade from 0.8.0.
t.test('a service that an agent of the previous release has deregistered fails a deployment', async t => {
  const { deploy, verdict } = await deployedFleet(t)
  const problem = { code: 'service-deregistered' as ProblemCode, kind: 'critical-service' }
  deploy('web-1', { revisions: [runs('new')] }, [problem])
  t.strictSame([await verdict(), await verdict({ ignoresEarlierFailures: true })], ['failing', 'ok'])
})

t.test('a problem that may be an earlier failure is only unverified', async t => {
  const { deploy, status, verdict } = await deployedFleet(t)
  const lenient = { ignoresEarlierFailures: true }
  const code = 'template-failed'
  const kind = 'other-datacenter'
  deploy('web-1', { revisions: [runs('new')] }, [{ code, kind }])
  t.strictSame(
    [await verdict({ isSettled: false }), await verdict(), await verdict(lenient)],
    ['failing', 'failing', 'ok'],
  )
  t.match((await status(undefined, gate)).Problems, [{ Code: code, Severity: 'error', AffectsFiles: true }])
  t.match((await status(undefined, { ...gate, ...lenient })).Unverified, [{ Code: code, Nodes: ['web-1'] }])
  deploy('web-1', { revisions: [runs('new')], ...own({ kind: 'template' }) }, [{ code, kind }])
  t.equal(await verdict(lenient), 'failing template', 'the deployment is to blame')
  deploy('web-1', { revisions: [runs('new')] }, [{ code }])
  t.equal(await verdict(lenient), 'failing')
})

t.test('a lost tag counts while no healthy instance has it', async t => {
  const { catalog, instance, deploy, verdict } = await deployedFleet(t)
  deploy('web-1', { revisions: [runs('new')], ...own({ state: 'tag-lost', kind: 'tag', id: 'primary' }) })
  t.equal(await verdict(), 'failing tag')
  await instance('db', 'web', 'passing')
  await catalog.execute(register({ node: 'db', address: '10.0.0.9', service: { name: 'web', tags: ['Primary'] } }))
  t.equal(await verdict(), 'ok')
  await catalog.execute(
    register({ node: 'db', address: '10.0.0.9', checks: [{ id: 'n', name: 'n', status: 'critical' }] }),
  )
  t.equal(await verdict(), 'failing tag')
})

t.test('a check that has never passed is unverified while the same definition passes on a live agent', async t => {
  const { catalog, deploy, status, verdict } = await deployedFleet(t)
  const digest = 'the-digest'
  deploy('web-1', { revisions: [runs('new')], ...own({ digest }) })
  deploy('db', { passing: ['another'] })
  t.equal(await verdict(), 'failing check')
  deploy('db', { passing: [digest] })
  const result = await status(undefined, gate)
  t.match(result, { State: 'ok', Unverified: [{ Code: 'never-passed', Service: 'web', Nodes: ['web-1'] }] })
  t.notMatch(JSON.stringify(result), digest)
  deploy('web-2', { revisions: [runs('new')], ...own({}) })
  t.match((await status(undefined, gate)).Unmet, [{ Nodes: ['web-2'] }], 'a finding without a digest')
  await catalog.execute(membersFailed([idOf('db')], hours(1)))
  t.equal(await verdict({ nodes: ['web-1'] }), 'failing check')
})

t.test('an unverified entry names its service only if it has one that the caller may read', async t => {
  const { deploy, status } = await deployedFleet(t)
  const unverified = ['web', 'cart', 'pay', ''].flatMap(service => findings({ state: 'maintenance', service }).suspects)
  deploy('web-1', { revisions: [runs('new')], own: { suspects: [], unverified } })
  const caller = callerAllowed('agent:read:*', 'node:read:*', 'service:read:web', 'service:read:cart')
  t.strictSame(
    (await status(caller, gate)).Unverified.map(({ Service }) => Service),
    ['web', 'cart', undefined, undefined],
  )
})

t.test('a revision that only waits for a restart has an entry of its own', async t => {
  const { deploy, status, verdict } = await deployedFleet(t)
  const setting = (subject: string): Partial<Problem> => ({ code: 'restart-required', subject })
  const settings = [setting('datacenter'), setting('ports.dns')]
  const many = Array.from({ length: 30 }, (_, i) => setting(`key${i}`))
  const hidden = { visibility: () => ({ requires: [{ resource: 'key', name: 'a' } as const] }) }
  const table: readonly (readonly [string, readonly Partial<Problem>[], Partial<DeploymentReport>?])[] = [
    ['failing revision restart', settings],
    ['failing revision restart', [...settings, { code: 'disk-nearly-full' }]],
    ['failing revision restart', [...settings, { code: 'template-failed', kind: 'other-datacenter' }]],
    ['failing revision restart', many],
    ['failing revision', []],
    ['failing revision', [...settings, {}]],
    ['failing revision', [...many, { code: 'config-overridden' }]],
    ['failing revision', [setting('a'), { code: 'config-overridden', subject: 'a', kind: 'x'.repeat(5000) }]],
    ['failing revision', settings, { pending: ['reload'] }],
    ['failing revision', settings, { pending: ['removal'] }],
    ['failing revision', settings, { revisions: [runs('old', 'between')] }],
    ['failing revision', settings, { revisions: [runs('old', 'new'), runs('x', '', 'other')] }],
  ]
  for (const [index, [expected, problems, report]] of table.entries()) {
    deploy('web-1', { revisions: [runs('old', 'new')], ...report }, problems)
    t.equal(await verdict(), expected, `row ${index}`)
  }
  deploy('web-1', { revisions: [runs('old', 'new')] }, settings)
  t.match((await status(undefined, { ...gate, isSettled: false })).Unmet[1], {
    Nodes: ['web-1'],
    Message: 'the agent needs a restart for datacenter, ports.dns',
  })
  t.equal(await verdict({ revision: undefined }), 'failing revision')
  deploy('web-1', { revisions: [runs('old', 'new')] }, [...settings, hidden])
  const { Unmet } = await status(callerAllowed('agent:read:*', 'node:read:*', 'service:read:*'), gate)
  t.strictSame(
    Unmet.map(({ Code }) => Code),
    ['revision'],
    'a problem that the caller may not read',
  )
})

t.test('a status of some nodes states that it counts only their instances', async t => {
  const { instance, status } = await deployedFleet(t)
  await instance('web-1', 'web', 'critical')
  const texts = async (query: Partial<StatusQuery>) => {
    const { Summary, Services } = await status(undefined, query)
    return [Summary.Services, Services.Affected[0]?.Message]
  }
  t.strictSame(await texts({ nodes: ['web-1'] }), [
    'on the selected nodes, 1 is down',
    'web has 0 of 1 healthy instances on the selected nodes',
  ])
  t.strictSame(await texts({ services: ['web'] }), ['1 is degraded', 'web has 1 of 2 healthy instances'])
})

t.test('a deployment to a server covers its external nodes, and the templates that read its keys', async t => {
  const { catalog, instance, deploy, verdict } = await deployedFleet(t)
  await catalog.execute(register({ node: 'rds', id: declaredNodeId('rds'), address: '10.0.0.9' }))
  await instance('rds', 'pg', 'critical')
  await catalog.execute(setOrigin('node', 'rds', { location: 'rds.json:1' }))
  const server = { nodes: ['s2'], ignoresEarlierFailures: true }
  deploy('s2', { revisions: [runs('new')] })
  deploy('s1', { external: findings({ node: 'rds', service: 'pg' }) })
  t.equal(await verdict(server), 'ok', 'it declares no node')
  await catalog.execute(publishDigest('nodes', idOf('s2'), 'x'))
  t.equal(await verdict(server), 'failing check', 'the leader is not selected')
  t.equal(await verdict(), 'ok', 'a client agent is not to blame')
  deploy('s1', { external: findings({ node: 'rds', state: 'failed-earlier' }, 'unverified') })
  t.strictSame([await verdict(server), await verdict({ nodes: ['s2'] })], ['ok', 'failing critical'])
  deploy('s1', { revisionAge: 100 })
  t.equal(await verdict(server), 'failing critical', 'no leader reports')
  deploy('web-1', { revisions: [runs('new')], revisionAge: 9000, templateLag: 0 })
  t.equal(await verdict(), 'failing pending', 'the template may not have received the keys yet')
})

t.test('nothing that is unknown passes', async t => {
  const { catalog, responses, join, report, instance, status, verdict } = await deployedFleet(t)
  t.match((await status(undefined, gate, true)).Unmet, [{ Code: 'stale' }])
  await instance('extern', 'rds', 'passing')
  t.equal(await verdict({ nodes: [], services: ['rds'] }), 'failing no-match')
  t.equal(await verdict({ nodes: [], services: ['rds'], revision: undefined }), 'ok')
  await join('web-3')
  report('web-3')
  t.equal(await verdict(), 'unknown no-revisions')
  await catalog.execute(membersFailed([idOf('web-3')], hours(1)))
  t.equal(await verdict(), 'failing failed')
  await catalog.execute(memberLeft(idOf('web-3'), hours(1)))
  t.equal(await verdict({ nodes: ['web-1', 'web-3'] }), 'failing stopped')
  t.equal(await verdict(), 'ok', 'a pattern skips an agent that has left')
  responses.delete(idOf('s2'))
  t.equal(await verdict(), 'failing stale', 'without a quorum')
})

t.test('what a token may not read is not named, and does not pass', async t => {
  const { deploy, status } = await deployedFleet(t)
  t.equal((await status(callerAllowed('agent:read:*', 'node:read:web-1', 'service:read:*'), gate)).State, 'unknown')
  t.strictSame((await status(callerAllowed('node:read:*', 'service:read:*'), gate)).Revisions, [])
  t.match((await status(callerAllowed(), { nodes: ['db'] })).Unmet, [
    { Message: 'no agent matches "db", as far as the token may read' },
  ])
  deploy('web-1', { revisions: [runs('new')], ...own({ service: 'pay', state: 'not-run' }) })
  const { Unmet } = await status(callerAllowed('agent:read:*', 'node:read:*', 'service:read:web'), gate)
  t.match(Unmet, [{ Message: 'a check has not run yet' }])
})

t.test('the output names the agents that are behind, and why', async t => {
  const { deploy, status } = await deployedFleet(t)
  deploy('web-1', { revisions: [runs('old', 'new')] }, [{}])
  deploy('web-2', { revisions: [runs('old')] })
  const result = await status(undefined, gate)
  t.match(
    statusLines(result, Infinity, true),
    'Revision  0 of 2 agents run new\n            web-1  runs old; a.json:4 is invalid\n            web-2  runs old\nAgents',
  )
  t.equal(firstObstacle(result), 'web-1: runs old; a.json:4 is invalid (0 of 2 agents run new)')
  t.match(
    statusLines(await status()),
    /^Revision {2}2 of 6 agents run old, 1 runs new\n.*old in conf\n +db +new in conf/,
  )
})

t.test('the wait outlasts a restart, shows progress on a terminal, and explains a timeout', async t => {
  const { clock, status, deploy } = await deployedFleet(t)
  const ok = await status(undefined, gate)
  const failing = await status(undefined, { nodes: ['x'] })
  const down = new MusterError('CLI_UNREACHABLE', 'down')
  const wait = async (results: (FleetStatus | Error)[], showsProgress = false): Promise<string> => {
    let log = ''
    const request = async (): Promise<FleetStatus> => {
      const result = (results.length > 1 ? results.shift() : results[0]) ?? down
      if (result instanceof Error) throw result
      return result
    }
    const outcome = waitForStatus(request, { waitMs: 2000, showsProgress }, { err: text => (log += text) }, clock).then(
      ({ State }) => State,
      () => 'error',
    )
    for (let step = 0; step < 30; step++) await clock.advance(100)
    return log + (await outcome)
  }
  t.equal(await wait([down, failing, ok]), 'ok')
  t.equal(
    await wait([failing], true),
    'Waiting: no agent matches "x"\nTimed out while waiting: no agent matches "x"\nfailing',
  )
  t.equal(await wait([failing, down]), 'Timed out while waiting: down\nfailing')
  deploy('web-1', { revisions: [runs('old', 'new')] }, [{}])
  const invalid = await status(undefined, gate)
  t.equal(await wait([invalid, invalid, ok]), 'Waiting for a fix: web-1: a.json:4 is invalid\nok', 'also in a log')
  t.equal(await wait([down]), 'error')
  t.equal(await wait([new MusterError('CLI_ANSWER', 'denied', { status: 403 }), ok]), 'error')
})

t.test('the report of another agent is bounded', async t => {
  const text = 'x'.repeat(9999)
  const many = Array.from({ length: 99 }, () => ({ directory: text, running: 1, id: text, service: text }))
  const report = readDeploymentReport({ revisions: many, pending: [text, null], own: { suspects: many } })
  t.ok(JSON.stringify(report).length < 18_000)
  t.equal(report?.own.suspects[0]?.state, 'not-run', 'a state of a later release holds the deployment back')
  t.equal(report?.own.suspects[0]?.service, '', 'the check counts for every service')
})

t.test('the digests in the report of another agent are read, and bounded', async t => {
  const passing = ['x'.repeat(99), 1, ...Array.from({ length: 999 }, String)]
  const report = readDeploymentReport({ own: { suspects: [{ digest: 'a' }, { digest: passing[0] }] }, passing })
  t.strictSame([report?.passing?.length, report?.own.suspects.map(({ digest }) => digest)], [98, ['a', undefined]])
})

t.test('a report without findings counts as no report, and not as a success', async t => {
  t.equal(readDeploymentReport({ revisions: [runs('new')], pending: [] }), undefined)
})
