import { randomUUID } from 'node:crypto'
import { MusterError } from '../../lib/errors.js'
import { Autopilot } from './autopilot/index.js'
import { lanAddress, raftAddress } from '../addresses.js'
import { votedIn } from './formation-record.js'
import { ServerGroup } from './discovery/server-group.js'
import { Learners } from './join/learners.js'
import { localServerStatus } from './member-rpcs.js'
import { carriesData, type MemberContext } from './member-context.js'
import { methods, readServerRaftStatus, type ServerRaftStatus } from '../server-messages.js'
import type { FormationOptions } from './options.js'
import { LocalEtcdMember } from './raft/local-member.js'
import { RaftOperator } from './raft/raft-operator.js'
import { Search } from './discovery/search.js'
import { SecureServers } from './encryption/secure-servers.js'

/** Runs the leader tasks for Raft, one round at a time. */
class RaftLeaderTasks {
  readonly #autopilot: Autopilot
  readonly #learners: Learners
  readonly #secure: SecureServers
  #running = false

  constructor(autopilot: Autopilot, learners: Learners, secure: SecureServers) {
    this.#autopilot = autopilot
    this.#learners = learners
    this.#secure = secure
  }

  async tend(member: LocalEtcdMember): Promise<void> {
    if (this.#running) return
    this.#running = true
    try {
      await this.#autopilot.tend(member.leadingSince)
      if (member.leader.self) await this.#learners.tend(member.members)
      if (member.leader.self) await this.#secure.tend()
    } finally {
      this.#running = false
    }
  }
}

/** The components of cluster formation, apart from its state. */
export interface FormationDeps {
  readonly group: ServerGroup
  readonly life: MemberContext
  readonly search: Search
  readonly raft: RaftOperator
  readonly leaderTasks: RaftLeaderTasks
  /**
   * Updates etcd with the other servers' current addresses. This overrides the Raft member list, which cannot change
   * without a quorum.
   */
  readonly announceAddresses: () => void
}

const callTimeoutMs = 2000

/**
 * `onPoll` runs after each poll of the local etcd.
 * @throws MusterError CLUSTER_RECORD
 */
export function createFormationDeps(options: FormationOptions, onLook: () => void): FormationDeps {
  const { process, clock } = options
  const announceAddresses = (): void => {
    for (const info of group.contacts.others()) process.relocate(info.id, raftAddress(info))
  }
  const group: ServerGroup = new ServerGroup(
    options,
    () => ({
      cluster: votedIn(group.record.facts),
      expect: options.expect,
      carries: carriesData(options),
      catalog: options.previous?.summary ?? { records: 0, revision: 0 },
    }),
    announceAddresses,
  )
  const member = new LocalEtcdMember({ admin: process.admin, clock, known: id => group.contacts.get(id), onLook })
  const life = createMemberContext(options, group, member)
  return { group, life, search: new Search(life, options.expect), announceAddresses, ...leadership(options, life) }
}

const createMemberContext = (
  options: FormationOptions,
  group: ServerGroup,
  member: LocalEtcdMember,
): MemberContext => ({
  self: options.self,
  files: group.files,
  process: options.process,
  admin: options.process.admin,
  member,
  contacts: group.contacts,
  record: group.record,
  rpc: options.client,
  clock: options.clock,
  log: options.log,
  signal: group.signal,
  token: options.token ?? (() => ''),
  newToken: options.newToken ?? randomUUID,
  openStore: async () =>
    options.openStore({
      endpoints: [options.process.endpoint],
      setWritePauser: brake => {
        options.process.setWritePauser(brake)
      },
    }),
  previous: options.previous,
  onBootstrapFailed: options.onBootstrapFailed,
})

/** Builds the cluster-wide operations, which run automatically on the leader and at an operator's request elsewhere. */
function leadership(options: FormationOptions, life: MemberContext): Pick<FormationDeps, 'raft' | 'leaderTasks'> {
  const { configuration, holdTimeout, etcdResponds = address => options.process.answersAt(address) } = options
  const { self, admin, member, contacts, rpc, clock, log } = life
  const standingOf = async (id: string): Promise<ServerRaftStatus> =>
    id === self.id ? localServerStatus(life) : readServerRaftStatus(await fetchServerStatus(life, id))
  const silence = (id: string): number | undefined => contacts.silence(id)
  const autopilot: Autopilot = new Autopilot({
    clock,
    log,
    configuration,
    servers: () => member.raftServers(),
    known: id => contacts.get(id),
    memberStatus: options.memberStatus ?? (() => undefined),
    silence,
    remove: id => raft.remove(id),
    etcdResponds: ({ address }) => etcdResponds(address),
    standing: ({ id }) => standingOf(id),
  })
  const raft = new RaftOperator({
    self: self.id,
    admin,
    member,
    contacts,
    rpc,
    clock,
    autopilot,
    configuration,
    holdTimeout,
  })
  const learners = new Learners({ admin, clock, log, silence, mayVote: id => autopilot.mayVote(id) })
  const secure = new SecureServers({ life, standing: standingOf, moveLeader: to => raft.moveLeader(to) })
  return { raft, leaderTasks: new RaftLeaderTasks(autopilot, learners, secure) }
}

async function fetchServerStatus({ contacts, rpc, signal }: MemberContext, id: string): Promise<unknown> {
  const info = contacts.get(id)
  if (info === undefined) throw new MusterError('CLUSTER_UNREACHABLE', `server ${id} is not known`)
  return rpc.call(lanAddress(info), methods.status, {}, { timeout: callTimeoutMs, signal })
}
