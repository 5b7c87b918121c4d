import { AccessDenied } from '../../acl/index.js'
import type { Caller } from '../../common/access.js'
import { MusterError } from '../../common/errors.js'
import { checkDeregisters, checkRegisters } from '../acl/entry-rights.js'
import type { CheckData, NodeData, ServiceData } from '../types.js'
import type { DraftReads } from './key-draft.js'
import type { RegisterRequest } from './register.js'

/** An entry of a node that is not written or removed, since the sender's token lacks the right to. */
export interface SyncRefusal {
  readonly kind: 'node' | 'service' | 'check'
  readonly id: string
  /** Whose token it is, what it lacks, and the rule that would grant it; never a secret. */
  readonly reason: string
  /** The refusal itself, where the entries are judged; agents are sent the reason alone. */
  readonly denied?: AccessDenied
}

/**
 * Judges the entries of one sync one by one, as registrations and removals over HTTP are: one that is refused holds up
 * no other.
 */
export class SyncPermits {
  readonly refused: SyncRefusal[] = []
  readonly #state: DraftReads
  readonly #caller: Caller

  constructor(state: DraftReads, caller: Caller) {
    this.#state = state
    this.#caller = caller
  }

  node({ node, id, address, taggedAddresses, meta }: NodeData): boolean {
    return this.#registers('node', node, () => ({ node, id, address, taggedAddresses, meta }))
  }

  service(node: string, service: ServiceData): boolean {
    return this.#registers('service', service.id, () => ({ node, skipNodeUpdate: true, service }))
  }

  /** @param service that comes with the check, if one does */
  check(node: string, check: CheckData, service: ServiceData | undefined): boolean {
    return this.#registers('check', check.id, () => ({
      node,
      skipNodeUpdate: true,
      checks: [{ ...check, node }],
      ...(service && { service }),
    }))
  }

  removal(node: string, kind: 'service' | 'check', id: string): boolean {
    return this.#permits(kind, id, () => {
      checkDeregisters(this.#caller, this.#state, {
        node,
        ...(kind === 'service' ? { serviceId: id } : { checkId: id }),
      })
    })
  }

  /** @param request made only where there is something to judge */
  #registers(kind: SyncRefusal['kind'], id: string, request: () => RegisterRequest): boolean {
    return this.#permits(kind, id, () => {
      checkRegisters(this.#caller, this.#state, request())
    })
  }

  #permits(kind: SyncRefusal['kind'], id: string, check: () => void): boolean {
    if (this.#caller.unrestricted) return true
    try {
      check()
      return true
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.refused.push({
        kind,
        id,
        reason: error.hint ?? error.message,
        ...(error instanceof AccessDenied && { denied: error }),
      })
      return false
    }
  }
}
