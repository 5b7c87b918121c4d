// @requires etcd
import { randomBytes } from 'node:crypto'
import path from 'node:path'
import t, { type Test } from 'tap'
import { loopbackHost, type AgentHost } from '../../../../support/agent-host.js'
import { startNetwork } from '../../../../support/net.js'
import { temporaryDirectory } from '../../../../support/temporary-directory.js'
import { until } from '../../../../support/until.js'
import { openRemoteChild, type RemoteChild } from '../support/remote-child.js'

const names = ['n1', 'n2', 'n3'] as const
const directories = (t: Test): readonly string[] => names.map(() => path.join(temporaryDirectory(t), 'etcd'))

/** Starts a cluster of three voters, one on each host. */
async function form(
  t: Test,
  hosts: readonly AgentHost[],
  folders: readonly string[],
  key = '',
): Promise<readonly RemoteChild[]> {
  const children = open(t, hosts, folders, key)
  const [first, ...others] = children
  if (first === undefined) throw new Error('no hosts')
  await first.start({ how: 'bootstrap' })
  await until('the first member is the leader', async () => (await first.status()).leader !== '')
  for (const child of others) {
    const { member, members } = await first.addLearner(child.peerUrl)
    await child.start({ how: 'join', members: members.map(({ name, peerUrls }) => ({ name, peerUrl: peerUrls[0] })) })
    await until('the learner is promoted', () => first.promote(member.id).then(() => true))
  }
  await until('every member lists three voters', async () =>
    (await Promise.all(children.map(child => child.members()))).every(
      members => members.length === 3 && members.every(({ learner, name }) => !learner && name !== ''),
    ),
  )
  return children
}

const open = (t: Test, hosts: readonly AgentHost[], folders: readonly string[], key = ''): readonly RemoteChild[] =>
  hosts.map((host, at) => openRemoteChild(t, host, folders[at] ?? '', names[at] ?? '', key))

/** Restarts the members, gives each the new addresses of its peers, and waits for a quorum at those addresses. */
async function meet(t: Test, children: readonly RemoteChild[], cluster: string): Promise<void> {
  await Promise.all(children.map(child => child.start({ how: 'restart' })))
  for (const child of children) {
    for (const [at, other] of children.entries()) if (other !== child) await child.relocate(names[at] ?? '', other.raft)
  }
  const present = children.map(({ peerUrl }) => peerUrl).sort()
  await until('the cluster knows every new address', async () => {
    const lists = await Promise.all(children.map(child => child.members()))
    return lists.every(
      members =>
        members
          .flatMap(({ peerUrls }) => peerUrls)
          .sort()
          .join() === present.join(),
    )
  })
  for (const child of children) {
    const status = await until('there is a leader', async () => {
      const status = await child.status()
      return status.leader !== '' && status
    })
    t.equal(status.cluster, cluster)
  }
}

void t.test('three etcd members regain a quorum after moving to other addresses of the same machine', async t => {
  const folders = directories(t)
  const before = await form(t, await Promise.all(names.map(() => loopbackHost())), folders)
  const { cluster } = (await before[0]?.status()) ?? { cluster: '' }
  await Promise.all(before.map(child => child.stop()))
  const moved = open(t, await Promise.all(names.map(() => loopbackHost())), folders)
  await meet(t, moved, cluster)

  await Promise.all(moved.map(child => child.stop()))
  await Promise.all(moved.map(child => child.start({ how: 'restart' })))
  await until('they run', async () =>
    (await Promise.all(moved.map(child => child.state()))).every(state => state === 'running'),
  )
  t.strictSame(
    ((await moved[0]?.lines()) ?? []).filter(({ message }) => message.startsWith('addresses of servers have changed'))
      .length,
    1,
    'the next start needs no peer proxy',
  )
})

void t.test('three etcd members move to new addresses after their agents were killed and etcd survived', async t => {
  const folders = directories(t)
  const before = await form(t, await Promise.all(names.map(() => loopbackHost())), folders)
  const { cluster } = (await before[0]?.status()) ?? { cluster: '' }
  await Promise.all(before.map(child => child.kill()))
  await meet(t, open(t, await Promise.all(names.map(() => loopbackHost())), folders), cluster)
})

void t.test(
  'three encrypted etcd members regain a quorum after their previous addresses disappear',
  { skip: process.getuid?.() === 0 ? false : 'network namespaces need root' },
  async t => {
    const network = await startNetwork(t, 3)
    const folders = directories(t)
    const key = randomBytes(32).toString('base64')
    const before = await form(t, network.hosts, folders, key)
    const { cluster } = (await before[0]?.status()) ?? { cluster: '' }
    await Promise.all(before.map(child => child.stop()))
    await Promise.all(before.map(child => child.kill()))
    const moved: AgentHost[] = []
    for (const host of [...network.hosts]) moved.push(await network.readdress(host))
    await meet(t, open(t, moved, folders, key), cluster)
  },
)
