import t, { type Test } from 'tap'
import { TokenAudit } from '../../../src/app/acl/token-audit.js'
import type { TokenOwner, TokenUse } from '../../../src/app/acl/token-uses.js'
import { unknownTokenProblems } from '../../../src/app/acl/unknown-token-problems.js'
import type { Problem } from '../../../src/lib/problem.js'
import { unrestrictedCaller } from '../../../src/policy/index.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'

const setting = (token: 'agent' | 'default' | 'dns' | 'replication', isOverride = false): TokenOwner => ({
  kind: 'agent',
  token,
  key: `acl.tokens.${token}`,
  isOverride,
  location: 'a.json:1',
})
const service = (id: string, isDeclared = true): TokenOwner => ({
  kind: 'service',
  id,
  checkIds: [`service:${id}`],
  location: 'b.json:1',
  isDeclared,
  requires: { resource: 'service', name: id },
})
const template: TokenOwner = { kind: 'template', destination: '/out', location: 'c.json:1' }
const roundMs = 13_000

/** The servers do not know the secrets that start with "dead". */
function startAudit(t: Test, uses: readonly TokenUse[], leaseMs = 8000) {
  const clock = new FakeClock()
  const world = { uses, isDown: false, lookups: [] as number[] }
  const areUnknown = (secrets: readonly string[]) => {
    world.lookups.push(secrets.length)
    if (world.isDown) return Promise.reject(new Error('no leader'))
    return Promise.resolve(secrets.map(secret => secret.startsWith('dead')))
  }
  const lookup = { areUnknown, leaseMs: () => leaseMs }
  const audit = new TokenAudit({ uses: () => world.uses, lookup, clock, random: () => 0.5, log: new RecordingLog() })
  audit.start()
  t.teardown(() => {
    audit.close()
  })
  const problems = (others: readonly Problem[] = [], caller = unrestrictedCaller) =>
    unknownTokenProblems(audit)(caller, others)
  return { audit, clock, world, problems, subjects: () => problems().map(({ subject }) => subject) }
}

void t.test('an unknown token is a problem until it is replaced, and an outage changes nothing', async t => {
  const { clock, world, subjects, problems } = startAudit(t, [{ secret: 'dead-1', owner: setting('dns') }])
  for (const [isDown, expected] of [
    [true, []],
    [false, ['acl.tokens.dns']],
    [true, ['acl.tokens.dns']],
  ] as const) {
    world.isDown = isDown
    await clock.advance(roundMs)
    t.strictSame(subjects(), expected)
  }
  t.notMatch(JSON.stringify(problems()), 'dead-1')
  world.uses = [{ secret: 'new', owner: setting('dns') }]
  t.strictSame(subjects(), [])
})

void t.test('tokens are looked up once, in batches, and less often in a large cluster', async t => {
  const uses = Array.from({ length: 600 }, (_, i) => ({ secret: `dead-${i % 300}`, owner: service(`s${i}`) }))
  const { clock, world, problems } = startAudit(t, uses, 56_000)
  await clock.advance(80_000)
  t.strictSame(world.lookups, [])
  await clock.advance(10_000)
  t.strictSame(world.lookups, [128, 128, 44])
  t.strictSame(
    [problems().length, problems().at(-1)?.cause],
    [51, 'this problem also applies to 550 other definitions'],
  )
  t.strictSame(problems([], callerAllowed()), [], 'a caller sees only the services that it may read')
  world.isDown = true
  await clock.advance(90_000)
  t.equal(world.lookups.length, 4, 'a failure ends the round')
})

void t.test('a deployment is to blame only for an unknown token that it has written', async t => {
  const { audit, clock, world, problems } = startAudit(t, [{ secret: 'dead-1', owner: setting('dns') }])
  world.uses = [...world.uses, { secret: 'dead-2', owner: service('by-hand') }]
  audit.update({ isDeployment: false })
  t.equal(audit.isPending, false)
  world.uses = [
    ...world.uses,
    { secret: 'dead-3', owner: service('deployed') },
    { secret: 'dead-4', owner: service('by-api', false) },
  ]
  audit.update({ isDeployment: true })
  t.equal(audit.isPending, true)
  await clock.advance(1000)
  t.equal(audit.isPending, false)
  t.strictSame(
    problems().map(({ kind }) => kind),
    ['earlier-token', 'earlier-token', undefined, 'earlier-token'],
  )
})

void t.test('servers that do not respond hold up no deployment', async t => {
  const { audit, clock, world } = startAudit(t, [])
  world.isDown = true
  world.uses = [{ secret: 'new', owner: template }]
  audit.update({ isDeployment: true })
  await clock.advance(1000)
  t.equal(audit.isPending, false)
})

void t.test('a token that another problem reports is not listed again', async t => {
  const table: readonly [TokenOwner, Pick<Problem, 'code'> & Partial<Problem>, boolean][] = [
    [setting('agent'), { code: 'no-servers', tokenKeys: ['acl.tokens.agent'] }, false],
    [setting('agent'), { code: 'no-servers', cause: 'ECONNREFUSED' }, true],
    [setting('dns'), { code: 'no-servers', tokenKeys: ['acl.tokens.agent'] }, true],
    [setting('dns'), { code: 'not-enrolled', tokenKeys: ['acl.tokens.agent'] }, false],
    [setting('default'), { code: 'sync-denied', tokenKeys: ['acl.tokens.default'] }, true],
    [setting('replication'), { code: 'acl-replication-failing' }, false],
    [service('web'), { code: 'sync-denied', subject: 'service "web"' }, false],
    [service('web'), { code: 'sync-denied', subject: 'check "service:web"' }, false],
    [service('web'), { code: 'sync-denied', subject: 'service "db"' }, true],
    [template, { code: 'template-failed', subject: '/out' }, false],
  ]
  for (const [owner, other, isListed] of table) {
    const { clock, problems } = startAudit(t, [{ secret: 'dead', owner }])
    await clock.advance(roundMs)
    t.equal(
      problems([{ subject: '', cause: '', remedy: '', ...other }]).length,
      Number(isListed),
      JSON.stringify(other),
    )
  }
})

void t.test('a token that was set through the API must be replaced there', async t => {
  const { clock, problems } = startAudit(t, [{ secret: 'dead', owner: setting('default', true) }])
  await clock.advance(roundMs)
  t.match(problems(), [{ cause: 'set through the API', remedy: 'muster acl set-agent-token default TOKEN' }])
})
