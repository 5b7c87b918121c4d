import { deregister, memberLeft, memberRestarting, type Catalog } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { Cause } from '../../model/changes.js'
import { preferredRecord } from '../member-entries.js'
import { maxAbsenceMs } from '../timings.js'
import type { RestartPlan } from '../types.js'
import { leftMemberTtl } from './reconcile-task.js'
import { RefutedLeaves } from './refuted-leaves.js'
import type { MembershipOptions } from './types.js'

const agentLeft: Cause = { reason: 'its agent left the cluster' }

/** Records in the catalog that a member leaves, is forced to leave, or restarts. */
export class Departures {
  /** Live members that briefly show as `leaving` after a force-leave. */
  readonly refuted: RefutedLeaves
  readonly #options: MembershipOptions
  readonly #catalog: Catalog

  constructor(options: MembershipOptions) {
    this.#options = options
    this.#catalog = options.catalog
    this.refuted = new RefutedLeaves(options.clock)
  }

  async forceLeave(name: string, prune: boolean, cause: Cause): Promise<void> {
    if (!this.#catalog.loaded) await this.#catalog.barrier()
    const { self, formation } = this.#options
    const record = preferredRecord(this.#catalog.members.named(bareName(name, self().datacenter)))
    if (record === undefined) {
      throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `agent: No node found with name '${name}'`, {
        hint: '`muster members` lists the names of all members',
      })
    }
    const { info, state, absence } = record
    // As in Consul, a member that sends heartbeats refutes a forced leave. A client agent briefly shows as leaving.
    if (info.id === self().id || state === 'leaving') return
    if (state === 'alive' && absence === undefined) {
      // Do not change a server's status, since other datacenters use it to choose servers.
      if (!info.server) this.refuted.add(info.id)
      return
    }
    if (info.server) await formation?.remove(info.id, cause)
    if (state === 'left' && !prune) return
    // Without a TTL, the member is removed at once instead of being listed as left.
    await this.#catalog.execute(memberLeft(info.id, prune ? undefined : leftMemberTtl), cause)
  }

  /** Records the leave that another agent has announced. */
  async markLeft(id: string): Promise<void> {
    if (id === this.#options.self().id)
      throw new MusterError('CLUSTER_UNKNOWN_MEMBER', 'a server cannot be made to leave by another agent', {
        status: 400,
      })
    await this.#catalog.execute(memberLeft(id, leftMemberTtl), agentLeft)
  }

  /** Records this server's own leave, and deregisters its node. */
  async removeSelf(): Promise<void> {
    const { self } = this.#options
    await this.#catalog.execute(memberLeft(self().id, leftMemberTtl), agentLeft)
    await this.#catalog.execute(deregister({ node: self().name }), agentLeft)
  }

  /** Records an announced restart. With `leaves`, a member that does not return is marked as left instead of failed. */
  async markRestarting(id: string, { grace, leaves }: RestartPlan): Promise<void> {
    const since = this.#options.clock.now()
    const until = since + Math.min(grace, maxAbsenceMs)
    await this.#catalog.execute(memberRestarting(id, { reason: 'restarting', since, until, leaves }), {
      reason: 'its agent announced a restart',
    })
  }
}

/** Strips the datacenter suffix from a WAN member name. */
const bareName = (name: string, datacenter: string): string =>
  name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name
