import t, { type Test } from 'tap'
import { memberAlive, memberRestarting, membersFailed, type AgentInfo } from '../../src/catalog/index.js'
import type { Settings } from '../../src/config/index.js'
import { hours } from '../../src/lib/time/duration.js'
import { addToken } from '../acl/store/requests.js'
import { agentInfo, serverInfo } from '../cluster/membership/samples.js'
import { serveAcl } from './acl/served.js'
import { settingsWith } from './support/settings.js'

const [client, server] = [agentInfo('c1', '1'), serverInfo('s2', '2')]
const stops = {
  failed: membersFailed([client.id], hours(1)),
  restarting: memberRestarting(client.id, { reason: 'restarting', since: 0, until: 1, leaves: false }),
}

interface Situation {
  readonly hasToken?: boolean
  readonly hasAcls?: boolean
  readonly engine?: Settings['engine']
  readonly stop?: keyof typeof stops
}

/** Returns the status of the request to remove a member, and whether the member is still there. */
async function remove(t: Test, info: AgentInfo, { hasToken, hasAcls = true, engine = 'etcd', stop }: Situation) {
  const { catalog, call } = await serveAcl(t, { engine, acl: { ...settingsWith().acl, enabled: hasAcls } })
  await catalog.execute(memberAlive({ info, tags: {} }))
  if (hasToken === true) await addToken(catalog, { binding: { node: info.name, datacenter: 'dc1' } })
  if (stop !== undefined) await catalog.execute<unknown>(stops[stop])
  const { status } = await call('DELETE', `/v1/operator/machine/${info.name}`)
  return [status, catalog.members.get(info.id) !== undefined]
}

void t.test('a running machine is removed only if it cannot return, and never the server itself', async t => {
  const [removed, rejected] = [
    [200, false],
    [409, true],
  ]
  t.strictSame(await remove(t, client, {}), rejected)
  t.strictSame(await remove(t, client, { hasToken: true }), removed)
  t.strictSame(await remove(t, client, { hasToken: true, hasAcls: false }), rejected)
  for (const stop of ['failed', 'restarting'] as const) t.strictSame(await remove(t, client, { stop }), removed, stop)
  t.strictSame(await remove(t, server, {}), removed)
  t.strictSame(await remove(t, server, { hasToken: true, engine: 'external' }), rejected)
  t.strictSame(await remove(t, serverInfo('n1', '3'), {}), rejected)
})
