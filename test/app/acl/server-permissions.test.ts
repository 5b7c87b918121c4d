import t from 'tap'
import { initializeAcls, TokenPermissions } from '../../../src/acl/store/index.js'
import { updateReplicationState } from '../../../src/acl/replication/replicate.js'
import type { InternalResponse, RequestRoute } from '../../../src/cluster/rpc/index.js'
import { ServerPermissions } from '../../../src/app/acl/server-permissions.js'
import { addToken, now, run } from '../../acl/store/requests.js'
import { openCatalog } from '../../catalog/samples.js'
import { settingsWith } from '../../http/support/settings.js'
import { FakeClock } from '../../support/fake-clock.js'

const part = { id: 'p', policy: 'p', rules: 'key "x" { policy = "write" }', language: 'current' }
const resolved = { status: 200, index: '', body: JSON.stringify({ accessor: 'a', parts: [part] }) }

/** Opens the permissions of a server in dc2, with a stub for its primary datacenter dc1. */
async function secondary(enableTokenReplication: boolean) {
  const { catalog } = await openCatalog(t)
  await run(catalog, initializeAcls({ now }))
  const clock = new FakeClock()
  const primary: { response: InternalResponse | undefined; readonly requests: string[] } = {
    response: resolved,
    requests: [],
  }
  const route: RequestRoute = {
    proxy: () => Promise.resolve(false),
    request: ({ target, headers = [] }) => {
      primary.requests.push([target, ...headers].join(' '))
      return Promise.resolve(primary.response)
    },
  }
  const acl = { ...settingsWith().acl, enabled: true, defaultPolicy: 'deny', enableTokenReplication } as const
  const settings = settingsWith({ datacenter: 'dc2', primaryDatacenter: 'dc1', acl })
  const own = new TokenPermissions({ state: catalog, datacenter: 'dc2', defaultPolicy: 'deny', now: () => now })
  const wan = { route: () => route }
  return {
    permissions: new ServerPermissions({ settings, catalog, local: own, callers: own, wan, clock }),
    primary,
    clock,
    catalog,
  }
}

void t.test('without token replication, a secondary datacenter resolves ACL tokens through the primary', async t => {
  const { permissions, primary, clock, catalog } = await secondary(false)
  const stale = await addToken(catalog)
  t.throws(() => permissions.ofSync(stale.secret), { code: 'ACL_NOT_FOUND' }, 'not resolved yet')
  await clock.advance(0)
  t.equal(permissions.ofSync(stale.secret).token?.accessor, 'a', 'a stale local copy is ignored')
  t.strictSame(primary.requests, [`/v1/internal/acl/rights?for=dc2 x-consul-token ${stale.secret}`])
  await clock.advance(60_000)
  primary.response = undefined
  t.ok(
    permissions.ofSync(stale.secret).authorizer.allows('key', 'write', 'x'),
    'a synchronous caller gets the cached permissions',
  )
  t.ok(
    (await permissions.of(stale.secret)).authorizer.allows('key', 'write', 'x'),
    'the cached permissions apply while the primary is unreachable',
  )
  await clock.advance(60_000)
  primary.response = { status: 403, index: '', body: 'ACL not found\n' }
  await t.rejects(async () => permissions.of(stale.secret), { code: 'ACL_NOT_FOUND', message: 'ACL not found' })
  t.throws(() => permissions.ofSync(stale.secret), { code: 'ACL_NOT_FOUND' })
})

void t.test('a secondary datacenter resolves ACL tokens in the primary only until they are replicated', async t => {
  const { permissions, primary, catalog } = await secondary(true)
  t.equal((await permissions.of('new')).token?.accessor, 'a')
  const local = await addToken(catalog, { local: true })
  t.equal(permissions.ofSync(local.secret).token?.accessor, local.accessor)
  t.equal(primary.requests.length, 1)
  await run(catalog, updateReplicationState('dc1', { copiedTo: { tokens: 1 } }))
  t.throws(() => permissions.of('new'), { code: 'ACL_NOT_FOUND' })
  t.equal(primary.requests.length, 1)
})

void t.test('a token counts as unknown only if the primary datacenter has responded', async t => {
  for (const method of ['areUnknown', 'areUnknownInPrimary'] as const) {
    const { permissions, primary } = await secondary(false)
    t.strictSame(await permissions[method](['valid']), [false])
    primary.response = { status: 403, index: '', body: 'ACL not found' }
    t.strictSame(await permissions[method](['deleted']), [true])
    primary.response = undefined
    await t.rejects(permissions[method](['other']), { code: 'CLUSTER_UNREACHABLE' })
  }
})
