import { errorMessage } from '../../../lib/errors.js'
import { lanAddress } from '../../addresses.js'
import { methods, type ServerRaftStatus } from '../../server-messages.js'
import type { MemberContext } from '../member-context.js'
import { nextSecurityStep, type RolloutServer, type ServerSecurity } from './security-rollout.js'
import { encodeSecurity, readServerSecurity } from './security-messages.js'

export interface PeerSecurityUpdaterDeps {
  readonly context: Pick<
    MemberContext,
    'self' | 'etcdProcess' | 'member' | 'knownServers' | 'rpc' | 'clock' | 'log' | 'signal'
  >
  /** Fetches a server's Raft status. Rejects if the server does not respond. */
  readonly raftStatus: (id: string) => Promise<ServerRaftStatus>
  readonly moveLeader: (to: string) => Promise<void>
}

/** The poll interval and the RPC timeout. */
const timingMs = { poll: 1000, call: 2000 }

/** Maximum number of Raft log entries that a server may lag behind and still count as caught up. */
const maxLagEntries = 250

/**
 * Rolls out changes of the keyring (the `encrypt` keys, from which etcd's peer certificates are derived) and of peer
 * TLS to all servers without an outage. Runs only on the leader. Each poll applies at most one change to one server, as
 * chosen by security-rollout.ts.
 */
export class PeerSecurityUpdater {
  readonly #deps: PeerSecurityUpdaterDeps
  #polledAt = -Infinity

  constructor(deps: PeerSecurityUpdaterDeps) {
    this.#deps = deps
  }

  async tick(): Promise<void> {
    const { context, moveLeader } = this.#deps
    const now = context.clock.monotonic()
    if (!this.#isEncryptionInUse() || now - this.#polledAt < timingMs.poll) return
    this.#polledAt = now
    try {
      const step = nextSecurityStep(await this.#servers())
      if (step?.do === 'transfer-leadership') await moveLeader(step.to)
      if (step?.do === 'reconfigure') {
        context.log.info('updating the peer security of a server (rolling change)', {
          server: context.knownServers.get(step.server)?.name ?? context.self.name,
          encrypted: step.next.encrypted,
          keys: step.next.trustedKeys.join(','),
          proves: step.next.signingKey,
        })
        if (step.server === context.self.id) await context.etcdProcess.changePeerSecurity(step.next)
        else await this.#call(step.server, methods.setSecurity, encodeSecurity(step.next))
      }
    } catch (error) {
      context.log.debug('failed to update the peer security of a server; will retry', { reason: errorMessage(error) })
    }
  }

  /** False if this server neither has nor needs a key, and no member has an https peer URL. */
  #isEncryptionInUse(): boolean {
    const { etcdProcess, member } = this.#deps.context
    const { current, target } = etcdProcess.security
    return (
      current.trustedKeys.length + target.trustedKeys.length > 0
      || member.members.some(({ peerUrls }) => peerUrls.some(url => url.startsWith('https:')))
    )
  }

  #servers(): Promise<readonly RolloutServer[]> {
    const { context, raftStatus } = this.#deps
    const leader = context.member.status
    return Promise.all(
      context.member.members.map(async ({ id: member, name: id, learner }) => {
        const [status, security] = await Promise.all([
          raftStatus(id).catch(() => undefined),
          this.#fetchSecurity(id).catch(() => undefined),
        ])
        const healthy =
          status !== undefined
          && status.leader !== ''
          && status.leader === leader?.leader
          && leader.appliedIndex - status.index <= maxLagEntries
        return { id, voter: !learner, leader: member === leader?.leader, healthy, security }
      }),
    )
  }

  async #fetchSecurity(id: string): Promise<ServerSecurity> {
    const { self, etcdProcess } = this.#deps.context
    return id === self.id ? etcdProcess.security : readServerSecurity(await this.#call(id, methods.security, {}))
  }

  async #call(id: string, method: string, body: unknown): Promise<unknown> {
    const { knownServers, rpc, signal } = this.#deps.context
    const info = knownServers.get(id)
    return info === undefined ? undefined : rpc.call(lanAddress(info), method, body, { timeout: timingMs.call, signal })
  }
}
