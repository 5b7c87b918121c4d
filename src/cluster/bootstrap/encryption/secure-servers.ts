import { errorMessage } from '../../../lib/errors.js'
import { lanAddress } from '../../addresses.js'
import { methods, type ServerRaftStatus } from '../../server-messages.js'
import type { MemberContext } from '../member-context.js'
import { nextSecurityStep, type SecuredServer, type ServerSecurity } from './security-rollout.js'
import { readServerSecurity } from './security-messages.js'

export interface SecureServersDeps {
  readonly life: Pick<MemberContext, 'self' | 'process' | 'member' | 'contacts' | 'rpc' | 'clock' | 'log' | 'signal'>
  /** Fetches a server's Raft status. Rejects if the server does not respond. */
  readonly standing: (id: string) => Promise<ServerRaftStatus>
  readonly moveLeader: (to: string) => Promise<void>
}

/** The poll interval and the RPC timeout. */
const timingMs = { look: 1000, call: 2000 }

/** Maximum number of Raft log entries that a server may lag behind and still count as caught up. */
const maxBehind = 250

/**
 * Rolls out key and encryption changes to the etcd peer connections of all servers without an outage. Runs only on the
 * leader.
 */
export class SecureServers {
  readonly #deps: SecureServersDeps
  #polledAt = -Infinity

  constructor(deps: SecureServersDeps) {
    this.#deps = deps
  }

  async tend(): Promise<void> {
    const { life, moveLeader } = this.#deps
    const now = life.clock.monotonic()
    if (!this.#isNeeded() || now - this.#polledAt < timingMs.look) return
    this.#polledAt = now
    try {
      const step = nextSecurityStep(await this.#servers())
      if (step?.do === 'hand-over') await moveLeader(step.to)
      if (step?.do === 'secure') {
        life.log.info('updating the peer security of a server (rolling change)', {
          server: life.contacts.get(step.server)?.name ?? life.self.name,
          encrypted: step.next.encrypted,
          keys: step.next.trusts.join(','),
          proves: step.next.proves,
        })
        if (step.server === life.self.id) await life.process.secure(step.next)
        else await this.#call(step.server, methods.secure, step.next)
      }
    } catch (error) {
      life.log.debug('failed to update the peer security of a server; will retry', { reason: errorMessage(error) })
    }
  }

  /** There is nothing to change if the servers have never had a key. */
  #isNeeded(): boolean {
    const { process, member } = this.#deps.life
    const { now, wanted } = process.security
    return (
      now.trusts.length + wanted.trusts.length > 0
      || member.members.some(({ peerUrls }) => peerUrls.some(url => url.startsWith('https:')))
    )
  }

  #servers(): Promise<readonly SecuredServer[]> {
    const { life, standing } = this.#deps
    const leader = life.member.status
    return Promise.all(
      life.member.members.map(async ({ id: member, name: id, learner }) => {
        const [stands, security] = await Promise.all([
          standing(id).catch(() => undefined),
          this.#securityOf(id).catch(() => undefined),
        ])
        const healthy =
          stands !== undefined
          && stands.leader !== ''
          && stands.leader === leader?.leader
          && leader.appliedIndex - stands.index <= maxBehind
        return { id, voter: !learner, leader: member === leader?.leader, healthy, security }
      }),
    )
  }

  async #securityOf(id: string): Promise<ServerSecurity> {
    const { self, process } = this.#deps.life
    return id === self.id ? process.security : readServerSecurity(await this.#call(id, methods.security, {}))
  }

  async #call(id: string, method: string, body: unknown): Promise<unknown> {
    const { contacts, rpc, signal } = this.#deps.life
    const info = contacts.get(id)
    return info === undefined ? undefined : rpc.call(lanAddress(info), method, body, { timeout: timingMs.call, signal })
  }
}
