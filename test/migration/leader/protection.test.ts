import t, { type Test } from 'tap'
import { MirrorProtection, type MirrorProtectionDeps } from '../../../src/migration/leader/protection.js'
import { MusterError } from '../../../src/lib/errors.js'
import { openCatalog } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { startApiStub } from '../../support/api-stub.js'
import { callerAllowed } from '../../support/caller.js'
import { FakeClock } from '../../support/fake-clock.js'
import { RecordingLog } from '../../support/recording-log.js'
import { runningCache } from '../cache/running-cache.js'

const { acl, mirror } = settingsWith()
const bootstrapped = { ...acl, enabled: true, tokens: { ...acl.tokens, initialManagement: 'root' } }
const resolving = (of: (secret: string) => unknown) => ({ of }) as MirrorProtectionDeps['callers']

/** A Consul that serves its node only with a token, and a cluster that by default denies everything. */
async function protect(t: Test, more: Partial<MirrorProtectionDeps>) {
  const { port } = await startApiStub(t, {
    'GET /v1/internal/ui/nodes': { body: [{ Node: 'db' }] },
    'POST /v1/internal/acl/authorize': { body: [] },
  })
  const { catalog } = await openCatalog(t)
  const protection = new MirrorProtection({
    settings: settingsWith({ acl: bootstrapped }),
    catalog,
    callers: resolving(() => callerAllowed()),
    tokens: { default: '' },
    clock: new FakeClock(),
    log: new RecordingLog(),
    ...more,
  })
  const source = { address: `http://127.0.0.1:${port}`, token: 'secret', caCert: '' }
  const { signal } = new AbortController()
  return {
    protection,
    mayCopy: (isRunning = false) => protection.check({ source, cache: runningCache(t, source) }, isRunning, signal),
  }
}

void t.test('the mirror does not start if anyone could read protected data here, or could bootstrap', async t => {
  const byToken = resolving(secret => (secret === '' ? callerAllowed() : callerAllowed('node:read:*')))
  const cases: readonly (readonly [string, Partial<MirrorProtectionDeps>, boolean])[] = [
    ['a protected cluster', {}, true],
    ['no ACLs', { callers: undefined }, false],
    ['no bootstrap', { settings: settingsWith({ acl: { ...acl, enabled: true } }) }, false],
    ['a secondary', { settings: settingsWith({ acl: { ...acl, enabled: true }, primaryDatacenter: 'dc0' }) }, true],
    ['a default token', { callers: byToken, tokens: { default: 'a' } }, false],
    [
      'consent',
      { callers: undefined, settings: settingsWith({ mirror: { ...mirror, allowUnprotected: true } }) },
      true,
    ],
  ]
  for (const [name, more, expected] of cases) t.equal(await (await protect(t, more)).mayCopy(), expected, name)
})

void t.test('a running mirror continues when it becomes unprotected, and reports that', async t => {
  const { protection, mayCopy } = await protect(t, { callers: undefined })
  t.equal(await mayCopy(true), true)
  t.match(protection.problems(), [{ code: 'mirror-unprotected' }])
})

void t.test('permissions that cannot be resolved do not count as none', async t => {
  const callers = resolving(() => Promise.reject(new MusterError('STORE_NO_LEADER', '')))
  await t.rejects((await protect(t, { callers })).mayCopy(), { code: 'STORE_NO_LEADER' })
})
