import t from 'tap'
import { revokeMachine } from '../../../src/acl/store/index.js'
import { memberLeft, membersFailed, type Catalog } from '../../../src/catalog/index.js'
import { currentRejection, raftRejection } from '../../../src/cluster/bootstrap/join/raft-rejection.js'
import { hours } from '../../../src/lib/time/duration.js'
import {
  addJoinToken,
  addMember,
  defaultAddress,
  newMachine,
  newSecrets,
  tryEnroll,
  type TestMachine,
} from '../../acl/store/enrollments.js'
import { now, run } from '../../acl/store/requests.js'
import { openCatalog } from '../../catalog/samples.js'
import { serverInfo } from '../membership/samples.js'

const candidate = ({ node, nodeId, address = defaultAddress }: TestMachine) => ({
  id: nodeId,
  info: serverInfo(node, '1', { id: nodeId, address }),
})

const decide = (catalog: Catalog, machine: TestMachine, agentToken?: string): string =>
  raftRejection(catalog, { ...candidate(machine), agentToken })?.message ?? 'admitted'

async function enrollServer(catalog: Catalog, machine: TestMachine): Promise<TestMachine> {
  const outcome = await tryEnroll(catalog, machine, await addJoinToken(catalog, { server: true, node: machine.node }))
  if (outcome !== 'new') throw new Error(outcome)
  return machine
}

async function remove(catalog: Catalog, node: string): Promise<void> {
  const id = catalog.members.named(node)[0]?.info.id ?? ''
  await run(catalog, revokeMachine({ node, datacenter: 'dc1', isSecondary: false }, id, now))
  await run(catalog, memberLeft(id, undefined))
}

void t.test('a removal bars a machine until it enrolls again, whatever happens to its name', async t => {
  const { catalog } = await openCatalog(t)
  const first = newMachine('s1')
  const second = newMachine('S1')
  const third = newMachine('s1')
  await addMember(catalog, first, true)
  await remove(catalog, 's1')
  t.match(decide(catalog, first), 'was removed')
  t.match(decide(catalog, { ...first, node: 'renamed' }), 'was removed')
  await enrollServer(catalog, second)
  t.match([decide(catalog, first), decide(catalog, second)], ['was removed', 'admitted'])
  await remove(catalog, 's1')
  await remove(catalog, 's1')
  t.equal(decide(catalog, third), 'admitted', 'a server with settings alone')
  await addMember(catalog, third, true)
  await remove(catalog, 's1')
  for (const machine of [first, second, third]) t.match(decide(catalog, machine), 'was removed')
  for (const node of ['s9', 's1']) {
    const again = await enrollServer(catalog, { ...first, node, secrets: newSecrets() })
    t.equal(decide(catalog, again), 'admitted', `enrolled again as ${node}`)
    await remove(catalog, node)
    t.match(decide(catalog, again), 'was removed')
  }
})

void t.test('a renamed server is barred by the removal of its current name only', async t => {
  for (const [name, expected] of [
    ['old', 'admitted'],
    ['new', 'was removed'],
  ] as const) {
    const { catalog } = await openCatalog(t)
    const renamed = { ...(await enrollServer(catalog, newMachine('old'))), node: 'new' }
    await addMember(catalog, renamed, true)
    await remove(catalog, name)
    t.match(decide(catalog, renamed), expected, name)
  }
})

void t.test('a machine whose ID is not on record is recognized by its deleted agent token', async t => {
  const { catalog } = await openCatalog(t)
  const first = newMachine('s1')
  t.equal(decide(catalog, first, first.secrets.agent), 'admitted', 'an unknown token alone is no removal')
  await remove(catalog, 's1')
  t.match(decide(catalog, first, first.secrets.agent), 'was removed')
  const second = await enrollServer(catalog, newMachine('s1'))
  t.match(decide(catalog, first, first.secrets.agent), 'was replaced')
  t.equal(decide(catalog, newMachine('s1'), second.secrets.agent), 'admitted', 'the enrolled machine with a new ID')
})

void t.test('a server that would be rejected as a member is not admitted', async t => {
  const { catalog } = await openCatalog(t)
  const member = newMachine('s1')
  const address = '192.0.2.9'
  const namesake = newMachine('s1')
  const clone = { ...member, node: 's2', address }
  await addMember(catalog, member, true)
  for (const same of [member, { ...member, address }, { ...member, node: 's2' }])
    t.equal(decide(catalog, same), 'admitted')
  t.match(decide(catalog, namesake), 'Node name s1 is reserved')
  t.match(raftRejection(catalog, candidate(clone)), { code: 'CLUSTER_ID_IN_USE' })
  for (const end of [membersFailed([member.nodeId], hours(1)), memberLeft(member.nodeId, hours(1))]) {
    await run<unknown>(catalog, end)
    for (const machine of [member, namesake, clone]) t.equal(decide(catalog, machine), 'admitted')
  }
})

void t.test('the decision waits for committed removals, except while the cluster bootstraps', async t => {
  const { catalog } = await openCatalog(t)
  const machine = await enrollServer(catalog, newMachine('s1'))
  const options = { catalog, enrollmentBarrier: () => remove(catalog, 's1') }
  const request = (data: object) =>
    currentRejection({ ...options, expect: 3, record: { data } } as never, candidate(machine))
  t.equal(await request({ minVoters: 2 }), undefined)
  t.match(await request({}), { code: 'ACL_DENIED' })
})
