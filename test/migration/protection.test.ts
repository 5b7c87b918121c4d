import fs from 'node:fs'
import t, { type Test } from 'tap'
import { anonymousAccessor } from '../../src/model/acl/access.js'
import { initializeAcls, TokenPermissions } from '../../src/acl/store/index.js'
import { unrestrictedCaller } from '../../src/policy/index.js'
import { MirrorTask } from '../../src/migration/leader/mirror-task.js'
import { ProblemList } from '../../src/app/problems/problem-list.js'
import type { Settings } from '../../src/config/index.js'
import { systemClock, type Clock } from '../../src/lib/async/clock.js'
import { master, serveAcl, type ServedAcl } from '../http/acl/served.js'
import { serve, type Served } from '../http/support/serve.js'
import { settingsWith } from '../http/support/settings.js'
import { commandLine } from '../support/command-line.js'
import { RecordingLog } from '../support/recording-log.js'
import { RecordingMetrics } from '../support/recording-metrics.js'
import { until } from '../support/until.js'

const readAll = (...kinds: readonly string[]): string =>
  kinds.map(kind => `${kind}_prefix "" { policy = "read" }`).join('\n')
const catalogRules = readAll('node', 'service')
const allowByDefault = { acl: { ...settingsWith({}).acl, enabled: true, defaultPolicy: 'allow' } } as const
const denyByDefault = { acl: { ...allowByDefault.acl, defaultPolicy: 'deny' } } as const
const addressOf = ({ port }: Served): string => `http://127.0.0.1:${port}`

/** A cluster with ACLs whose anonymous token has these rules. */
async function cluster(t: Test, rules = '', settings: Partial<Settings> = denyByDefault): Promise<ServedAcl> {
  const served = await serveAcl(t, settings)
  if (rules !== '') await grantAnonymous(served, rules)
  return served
}

async function grantAnonymous({ ok }: ServedAcl, Rules: string): Promise<void> {
  await ok('PUT', '/v1/acl/policy', { Name: 'anyone', Rules })
  await ok('PUT', `/v1/acl/token/${anonymousAccessor}`, { Policies: [{ Name: 'anyone' }] })
}

async function filled(served: Promise<ServedAcl>, key = 'db/password'): Promise<ServedAcl> {
  const { ok } = await served
  await ok('PUT', '/v1/catalog/register', { Node: 'ext', Address: '192.0.2.1', Service: { Service: 'db' } })
  if (key !== '') await ok('PUT', `/v1/kv/${key}`, 'secret')
  return served
}

/** Runs retries and periodic checks 50 times as fast. */
const fastClock: Clock = {
  now: () => systemClock.now(),
  monotonic: () => 0,
  after: (delay, run) => systemClock.after(delay / 50, run),
}

function mirror(t: Test, source: Served, target: Served, more: Partial<Settings['mirror']> = {}, defaultToken = '') {
  const { catalog, settings: base } = target
  const settings = { ...base, mirror: { ...base.mirror, address: addressOf(source), token: master, ...more } }
  const { enabled, defaultPolicy } = base.acl
  const callers = enabled
    ? new TokenPermissions({ state: catalog, datacenter: 'dc1', defaultPolicy, now: Date.now })
    : undefined
  const deps = { settings, catalog, clock: fastClock, log: new RecordingLog() }
  const metrics = new RecordingMetrics()
  const problems = new ProblemList(metrics)
  const task = new MirrorTask({ ...deps, callers, problems, metrics, tokens: { default: defaultToken } }).start()
  const problem = () => problems.of(unrestrictedCaller).find(({ code }) => /refused|unprotected/.test(code))
  const stop = (): void => {
    task.close()
  }
  t.teardown(stop)
  const copied = (key = 'db/password'): Promise<unknown> =>
    until(`${key} is copied`, () => catalog.kv.get(key) !== undefined && catalog.nodes.find('ext') !== undefined)
  const reports = (state: string | undefined): Promise<unknown> =>
    until(`the state is ${state}`, () => problem()?.code.replace('mirror-', '') === state)
  return { problem, log: deps.log, stop, copied, reports }
}

const openDestinations: Readonly<Record<string, (t: Test) => Promise<Served>>> = {
  'ACLs are disabled': t => serve(t),
  'the default policy is allow': t => cluster(t, '', allowByDefault),
  'the anonymous token reads keys': t => cluster(t, 'key_prefix "db/" { policy = "read" }'),
  'the anonymous token reads the catalog': t => cluster(t, catalogRules),
  'the anonymous token can create tokens': t => cluster(t, 'acl = "write"'),
}

const importInto = (target: Served, source: Served, ...flags: string[]) =>
  commandLine(['import', `-from=${addressOf(source)}`, `-http-addr=${addressOf(target)}`, `-token=${master}`, ...flags])

const isEmpty = ({ catalog }: Served): boolean =>
  catalog.kv.get('db/password') === undefined && catalog.nodes.find('ext') === undefined

for (const [why, open] of Object.entries(openDestinations))
  t.test(`mirroring or importing Consul's ACL-protected data needs an opt-in if, in the target, ${why}`, async t => {
    const [source, mirrored, imported] = await Promise.all([filled(cluster(t)), open(t), open(t)])
    const rejected = mirror(t, source, mirrored)
    await rejected.reports('refused')
    t.match(rejected.problem(), { cause: /requires a token to read/, remedy: /mirror.allow_unprotected/ })
    t.notMatch(JSON.stringify(rejected.problem()), /db\/password/)
    t.match(JSON.stringify(rejected.log.lines), /not mirroring Consul/)
    t.notMatch(JSON.stringify(rejected.log.lines), master)
    t.strictSame([isEmpty(mirrored), mirrored.catalog.mirror.get()], [true, undefined])
    rejected.stop()
    t.equal(rejected.problem(), undefined, 'a previous leader reports nothing')
    await mirror(t, source, mirrored, { allowUnprotected: true }).copied()

    for (const flags of [[], ['-plan']])
      t.match(await importInto(imported, source, ...flags), {
        code: 1,
        err: /nothing was written[^]*-allow-unprotected/,
      })
    t.ok(isEmpty(imported))
    t.match(await importInto(imported, source, '-allow-unprotected'), { code: 0, out: /keys: 1 added/ })
  })

const denySecrets = 'key_prefix "db/" { policy = "deny" }'
const equalPairs: Readonly<Record<string, (t: Test) => readonly [Promise<ServedAcl>, Promise<Served>]>> = {
  'both clusters deny by default': t => [cluster(t), cluster(t)],
  'both clusters have a public catalog': t => [cluster(t, catalogRules), cluster(t, catalogRules)],
  'all data in the source is public': t => [cluster(t, '', allowByDefault), serve(t)],
  'both clusters deny the same keys': t => [
    cluster(t, denySecrets, allowByDefault),
    cluster(t, denySecrets, allowByDefault),
  ],
}

for (const [why, open] of Object.entries(equalPairs))
  t.test(`Consul data is mirrored and imported without -allow-unprotected if ${why}`, async t => {
    const [starting, opening] = open(t)
    const [source, target] = await Promise.all([filled(starting), opening])
    t.match(await importInto(target, source), { code: 0, out: /keys: 1 added/ })
    await source.ok('PUT', '/v1/kv/next', 'x')
    const { copied, problem } = mirror(t, source, target)
    await copied('next')
    t.equal(problem(), undefined)
  })

t.test(
  'an import from Consul is rejected if, with the imported anonymous token, protected keys would become public',
  async t => {
    const [denying, allowing] = await Promise.all([filled(cluster(t)), filled(cluster(t, denySecrets, allowByDefault))])
    const rules = ['key', 'node', 'service'].map(kind => `${kind}_prefix "" { policy = "deny" }`).join('\n')
    const target = await cluster(t, rules, allowByDefault)
    t.match(await importInto(target, denying), { code: 1, err: /keys \(db\/password\).*nothing was written/ })
    const fresh = await cluster(t, '', allowByDefault)
    t.match(await importInto(fresh, allowing), { code: 0 })
    t.equal((await fresh.get('/v1/kv/db/password')).status, 403)
  },
)

t.test(
  'protected Consul data is not mirrored before ACLs are bootstrapped, or if the default token can read it',
  async t => {
    const [source, target] = await Promise.all([filled(cluster(t)), serveAcl(t, denyByDefault, false)])
    const { reports, copied, problem, stop } = mirror(t, source, target)
    await reports('refused')
    t.match(problem()?.cause, /anyone can still bootstrap/)
    await target.catalog.execute(
      initializeAcls({ now: Date.now(), initial: { accessor: master.replace('5', '6'), secret: master } }),
    )
    await copied()
    t.equal(problem(), undefined)
    stop()
    await mirror(t, source, await cluster(t), {}, master).reports('refused')
  },
)

t.test(
  'a Consul mirror that already copied ACL-protected data to a cluster without ACLs continues, with a warning',
  async t => {
    const [source, target] = await Promise.all([filled(cluster(t)), serve(t)])
    const kvPrefixes = ['db/']
    const earlier = mirror(t, source, target, { allowUnprotected: true, kvPrefixes })
    await earlier.copied()
    earlier.stop()
    await source.ok('PUT', '/v1/kv/db/next', 'x')
    const upgraded = mirror(t, source, target, { kvPrefixes })
    await upgraded.copied('db/next')
    t.equal(upgraded.problem()?.code, 'mirror-unprotected')
    t.match(JSON.stringify(upgraded.log.lines), /serves protected data from Consul/)
    upgraded.stop()
    await mirror(t, source, target).reports('refused')
    t.strictSame(target.catalog.mirror.get()?.prefixes, kvPrefixes, 'more prefixes make a new mirror')
  },
)

t.test('a running Consul mirror reports a problem when the copied data becomes readable without a token', async t => {
  const [source, target] = await Promise.all([filled(cluster(t)), cluster(t)])
  const { copied, reports } = mirror(t, source, target)
  await copied()
  await grantAnonymous(target, readAll('key'))
  await reports('unprotected')
  await source.ok('PUT', '/v1/kv/next', 'x')
  await copied('next')
  await target.ok('PUT', `/v1/acl/token/${anonymousAccessor}`, {})
  await reports(undefined)
})

t.test('giving a Consul mirror a token does not make it copy protected keys to a cluster without ACLs', async t => {
  const [source, target] = await Promise.all([filled(cluster(t, catalogRules)), serve(t)])
  const anonymous = mirror(t, source, target, { token: '' })
  await until('the node is copied', () => !isEmpty(target))
  anonymous.stop()
  await mirror(t, source, target).reports('refused')
  t.equal(target.catalog.kv.get('db/password'), undefined)
})

t.test(
  'a cluster without ACLs does not mirror a Consul whose ACLs protect keys, even if no key exists yet',
  async t => {
    const [source, target] = await Promise.all([filled(cluster(t, catalogRules), ''), serve(t)])
    await mirror(t, source, target).reports('refused')
    t.ok(isEmpty(target))
  },
)

t.test(
  'restoring an ACL-protected Consul snapshot needs -allow-unprotected if its data would become public',
  async t => {
    const restore = (target: Served, name: string, ...flags: string[]) => {
      const file = fs.realpathSync(`test/fixtures/snapshots/consul-1.10-${name}.snap`)
      return commandLine(['snapshot', 'restore', `-http-addr=${addressOf(target)}`, `-token=${master}`, ...flags, file])
    }
    const [disabled, allowing] = await Promise.all([serve(t), cluster(t, '', allowByDefault)])
    for (const target of [disabled, allowing]) {
      t.match(await restore(target, 'acl'), {
        code: 1,
        err: /409 .*keys \(app\/.*nothing was restored[^]*-allow-unprotected/,
      })
      t.equal(target.catalog.kv.get('app/flag'), undefined)
      t.match(await restore(target, 'open'), { code: 0 })
    }
    t.match(await restore(disabled, 'acl', '-allow-unprotected'), { code: 0, err: /note: .*ACLs are disabled here/ })
    const denying = await cluster(t)
    t.match(await restore(denying, 'acl'), { code: 0 })
    t.equal((await denying.get('/v1/kv/app/flag')).status, 403)
  },
)
