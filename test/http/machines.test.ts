import t, { type Test } from 'tap'
import {
  initializeClusterId,
  memberAlive,
  memberRestarting,
  membersFailed,
  type AgentInfo,
} from '../../src/catalog/index.js'
import type { Settings } from '../../src/config/index.js'
import { MusterError } from '../../src/lib/errors.js'
import { hours } from '../../src/lib/time/duration.js'
import { addJoinToken, addMember, newMachine, tryEnroll } from '../acl/store/enrollments.js'
import { addToken } from '../acl/store/requests.js'
import { agentInfo, serverInfo, uuid } from '../cluster/membership/samples.js'
import { commandLine } from '../support/command-line.js'
import { master, serveAcl } from './acl/served.js'
import { settingsWith } from './support/settings.js'

const client = agentInfo('c1', '1')
const server = serverInfo('s2', '2')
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
  const removed = [200, false]
  const rejected = [409, true]
  t.strictSame(await remove(t, client, {}), rejected)
  t.strictSame(await remove(t, client, { hasToken: true }), removed)
  t.strictSame(await remove(t, client, { hasToken: true, hasAcls: false }), rejected)
  for (const stop of ['failed', 'restarting'] as const) t.strictSame(await remove(t, client, { stop }), removed, stop)
  t.strictSame(await remove(t, server, {}), removed)
  t.strictSame(await remove(t, server, { hasToken: true, engine: 'external' }), rejected)
  t.strictSame(await remove(t, serverInfo('n1', '3'), {}), rejected)
})

void t.test('a server that has joined Raft again before its removal was recorded is removed once more', async t => {
  const { catalog, membership, call } = await serveAcl(t, {
    engine: 'etcd',
    acl: { ...settingsWith().acl, enabled: true },
  })
  await catalog.execute(memberAlive({ info: server, tags: {} }))
  const wasRecorded: boolean[] = []
  const removePeer = async () => wasRecorded.push(catalog.enrollments.get(server.name)?.removeTime !== undefined)
  Object.assign(membership, { operator: { removePeer } })
  t.equal((await call('DELETE', `/v1/operator/machine/${server.name}`)).status, 200)
  t.strictSame(wasRecorded, [false, true])
})

void t.test('a server is not reported as removed while it may be a voter without a name', async t => {
  const { catalog, membership, call } = await serveAcl(t, {
    engine: 'etcd',
    acl: { ...settingsWith().acl, enabled: true },
  })
  await catalog.execute(memberAlive({ info: server, tags: {} }))
  const unidentified = new MusterError('CLUSTER_UNIDENTIFIED_PEER', 'cannot tell', { status: 409 })
  let isInRaft = false
  const removePeer = async () => {
    if (!isInRaft) throw unidentified
    isInRaft = false
  }
  Object.assign(membership, { operator: { removePeer } })
  t.equal((await call('DELETE', `/v1/operator/machine/${server.name}`)).status, 409)
  t.equal(catalog.members.get(server.id)?.state, 'alive')
  isInRaft = true
  t.equal((await call('DELETE', `/v1/operator/machine/${server.name}`)).status, 200, 'another voter has no name')
})

void t.test('removing a node of a restored snapshot ends the wait for it', async t => {
  const { catalog: lost } = await serveAcl(t)
  await lost.execute(initializeClusterId(uuid('a')))
  await lost.execute(memberAlive({ info: client, tags: {} }))
  const { catalog, call } = await serveAcl(t)
  await catalog.restore((await lost.save()).entries)
  t.equal(catalog.awaitedNodes.count, 1)
  t.equal((await call('DELETE', `/v1/operator/machine/${client.name}`)).status, 200)
  t.strictSame([catalog.awaitedNodes.count, catalog.nodes.find(client.name)], [0, undefined])
})

void t.test(
  'removing the previous name of a server reports that it is still a member, and how to remove it',
  async t => {
    const { catalog, port } = await serveAcl(t, { engine: 'etcd', acl: { ...settingsWith().acl, enabled: true } })
    const machine = newMachine('s3')
    t.equal(await tryEnroll(catalog, machine, await addJoinToken(catalog, { server: true })), 'new')
    await addMember(catalog, { ...machine, node: 's3b' }, true)
    const muster = (...args: string[]) => commandLine(args, { port, env: { MUSTER_HTTP_TOKEN: master } })
    const { code, out } = await muster('remove', 's3')
    t.equal(code, 0)
    t.match(out, /still a member as s3b.*"muster remove s3b"/)
    t.notMatch(out, 'Erase')
    t.match((await muster('remove', 's3b')).out, /^Removed s3b.*Erase it/s)
    t.equal(catalog.members.get(machine.nodeId), undefined)
  },
)
