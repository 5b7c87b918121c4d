import t from 'tap'
import type { Enrollment } from '../../../../src/catalog/index.js'
import { Admission, type AdmissionOptions } from '../../../../src/cluster/bootstrap/join/admission.js'
import { compareLog } from '../../../../src/cluster/bootstrap/join/history-check.js'
import { checkJoinPermission } from '../../../../src/cluster/bootstrap/join/join-permission.js'
import type { Caller } from '../../../../src/model/acl/access.js'
import { callerAllowed } from '../../../support/caller.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { serverInfo, uuid } from '../../membership/samples.js'

const server = serverInfo('s2', 'b')
const peerUrl = 'http://127.0.0.1:8300'

/** A cluster that knows `server`, and whose Raft has one member at `peerUrl`. */
function admission({ holder = server.id, isReachable = false, isJoining = true }) {
  const removed: string[] = []
  const options = {
    admin: {
      members: () => Promise.resolve([{ id: 'previous', name: holder, learner: false, peerUrls: [peerUrl] }]),
      remove: (id: string) => Promise.resolve(removed.push(id)),
    },
    knownServers: { get: (id: string) => (id === server.id ? server : undefined), isReachable: () => isReachable },
    rpc: { call: () => Promise.resolve({ entering: isJoining }) },
    log: new RecordingLog(),
    recordRaftChange: () => undefined,
  }
  return { removed, cluster: new Admission(options as unknown as AdmissionOptions) }
}

void t.test('a joining server counts as known only at its known address, and if it confirms the attempt', async t => {
  const { cluster } = admission({})
  t.equal(await cluster.isKnown(server, 'attempt'), true)
  t.equal(await cluster.isKnown({ ...server, address: '127.0.0.9' }, 'attempt'), false)
  t.equal(await cluster.isKnown(serverInfo('s3', 'c'), 'attempt'), false)
  t.equal(await admission({ isJoining: false }).cluster.isKnown(server, 'attempt'), false)
})

void t.test('a join removes no Raft member that is running, or that has joined since the request', async t => {
  for (const [situation, expected] of [
    [{}, ['previous']],
    [{ holder: uuid('c') }, ['previous']],
    [{ holder: uuid('c'), isReachable: true }, []],
    [{ isJoining: false }, []],
  ] as const) {
    const { cluster, removed } = admission(situation)
    await cluster.admit({ server, peerUrl, attemptId: 'attempt' }, 'cluster')
    t.strictSame(removed, expected, JSON.stringify(situation))
  }
})

void t.test('a new server needs acl:write or a token of its own enrollment as a server', async t => {
  const enrollment = { server: true, tokens: ['own'] } as unknown as Enrollment
  const holderOf = (accessor: string) => ({ ...callerAllowed(), token: { accessor } }) as Caller
  const join = (caller: Caller, ...records: Enrollment[]) =>
    checkJoinPermission.bind(undefined, caller, server, { enrollments: { allNamed: () => records } } as never)
  const denied = { code: 'ACL_DENIED' }
  t.doesNotThrow(join(callerAllowed('acl:write')))
  t.doesNotThrow(join(holderOf('own'), enrollment))
  t.throws(join(callerAllowed('acl:read', 'operator:write')), denied)
  t.throws(join(holderOf('other'), enrollment), denied)
  t.throws(join(holderOf('own'), { ...enrollment, server: false }), denied)
})

void t.test("only the confirmed leader of a member's own cluster reports its log as diverged, with proof", async t => {
  const compare = async (request: object, { isSelf = true, leader = 'self', entries = [{ digest: 'a' }] } = {}) => {
    const context = {
      member: { leader: { isSelf } },
      admin: {
        members: () => Promise.resolve([{ name: 's2' }]),
        status: () => Promise.resolve({ member: 'self', leader, cluster: 'own', raftIndex: 5 }),
      },
      etcdProcess: { committedEntry: () => Promise.resolve(entries[0]) },
    } as unknown as Parameters<typeof compareLog>[0]
    return (await compareLog(context, { id: 's2', cluster: 'own', index: 5, digest: 'b', ...request })).hasDiverged
  }
  t.strictSame([await compare({}), await compare({ digest: 'a', index: 6 })], [true, true])
  t.equal(await compare({ digest: 'a' }), false)
  t.equal(await compare({}, { entries: [] }), false, 'the entry is no longer in the log')
  t.equal(await compare({ id: 'removed' }), false)
  const notLeader = { code: 'STORE_NO_LEADER' }
  await t.rejects(compare({ cluster: 'other' }), notLeader)
  await t.rejects(compare({}, { isSelf: false }), notLeader)
  await t.rejects(compare({}, { leader: 'another' }), notLeader)
})
