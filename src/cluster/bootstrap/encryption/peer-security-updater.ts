import { errorMessage } from '../../../lib/errors.js'
import { methods, type ServerRaftStatus } from '../../server-messages.js'
import { callKnownServer, type MemberContext } from '../member-context.js'
import { nextSecurityStep, type RolloutServer, type ServerSecurity } from './security-rollout.js'

export interface PeerSecurityUpdaterDeps {
  readonly context: Pick<
    MemberContext,
    'self' | 'etcdProcess' | 'member' | 'knownServers' | 'rpc' | 'clock' | 'log' | 'signal'
  >
  /** Fetches a server's Raft status. Rejects if the server does not respond. */
  readonly raftStatus: (id: string) => Promise<ServerRaftStatus>
  readonly moveLeader: (to: string) => Promise<void>
}

const pollMs = 1000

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
    if (!this.#isEncryptionInUse() || now - this.#polledAt < pollMs) return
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
        else await callKnownServer(context, step.server, methods.setSecurity, step.next)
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
    const { context } = this.#deps
    return id === context.self.id ? context.etcdProcess.security : callKnownServer(context, id, methods.security, {})
  }
}
