import { AccessDenied, disclosableName } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import { MusterError } from '../../lib/errors.js'
import { authorizeDeregister, authorizeRegister } from '../acl/authorize-registration.js'
import type { CheckData, NodeData, ServiceData } from '../types.js'
import type { DraftReads } from './kv/key-draft.js'
import type { RegisterRequest } from './register.js'

/** An entry whose sync was denied by ACLs. */
export interface DeniedSyncEntry {
  readonly kind: 'node' | 'service' | 'check'
  readonly id: string
  /** Describes the token, the missing permission and a rule that would grant it. Never contains a secret. */
  readonly reason: string
  /** The accessor of the token; '' for the anonymous token. */
  readonly accessor?: string
  /** The missing permission, such as `service:write on "web"`. */
  readonly permission?: string
  /** The services to which its join token has limited the machine, if that is why. */
  readonly joinLimit?: readonly string[]
  /** The setting that has the token, if the servers do not know that token. Only the agent sets it. */
  readonly tokenKey?: string | undefined
  /** The error itself. It stays on the server. */
  readonly denied?: AccessDenied
}

/**
 * Authorizes each entry of a sync like an HTTP registration or deregistration. A denied entry does not block other
 * services.
 */
export class SyncAuthorizer {
  readonly denials: DeniedSyncEntry[] = []
  readonly #state: DraftReads
  readonly #caller: Caller

  constructor(state: DraftReads, caller: Caller) {
    this.#state = state
    this.#caller = caller
  }

  node(node: NodeData): boolean {
    return this.#mayRegister('node', node.node, () => node)
  }

  /**
   * Returns what may be written of a service and its checks. If any of them is denied, that is only the critical checks
   * of a service that is already registered.
   */
  unit(
    node: string,
    service: ServiceData,
    checks: readonly CheckData[],
  ): { readonly isWritten: boolean; readonly checks: readonly CheckData[] } {
    const first = this.denials.length
    const isAllowed = this.#mayRegister('service', service.id, () => ({ node, skipNodeUpdate: true, service }))
    const allowed = checks.filter(check => this.check(node, check, service))
    const denial = this.denials[first]
    if (denial === undefined) return { isWritten: true, checks }
    const exists = this.#state.services.get(node, service.id) !== undefined
    const isSafe = ({ status }: CheckData): boolean => exists && status === 'critical'
    const { denied: _reported, ...cause } = denial
    if (isAllowed) this.denials.push({ ...cause, kind: 'service', id: service.id })
    for (const check of allowed) if (!isSafe(check)) this.denials.push({ ...cause, kind: 'check', id: check.id })
    return { isWritten: false, checks: allowed.filter(isSafe) }
  }

  /** @param service the service being synced with the check, if any */
  check(node: string, check: CheckData, service?: ServiceData): boolean {
    if (this.#mayReportHealth(node, check, service)) return true
    return this.#mayRegister('check', check.id, () => ({
      node,
      skipNodeUpdate: true,
      checks: [{ ...check, node }],
      ...(service && { service }),
    }))
  }

  removal(node: string, kind: 'service' | 'check', id: string): boolean {
    return this.#permits(kind, id, () => {
      authorizeDeregister(this.#caller, this.#state, {
        node,
        ...(kind === 'service' ? { serviceId: id } : { checkId: id }),
      })
    })
  }

  /**
   * Whether `node:write` suffices for a check of a registered service, so that its health stays current after the
   * service's token is gone. That permission can already deregister the service and its checks. A passing status is
   * accepted only for an existing check, and not together with a service definition, which may be denied.
   */
  #mayReportHealth(node: string, { id, serviceId, status }: CheckData, service: ServiceData | undefined): boolean {
    if (this.#caller.unrestricted || !this.#caller.authorizer.allows('node', 'write', node)) return false
    if (this.#state.services.get(node, serviceId) === undefined) return false
    const existing = this.#state.checks.get(node, id)
    if (existing !== undefined && existing.serviceId !== serviceId) return false
    return status !== 'passing' || (existing !== undefined && service === undefined)
  }

  #details(denied: AccessDenied, id: string): Omit<DeniedSyncEntry, 'kind' | 'id' | 'reason'> {
    const { resource, access, name = '' } = denied.missing
    const disclosed = resource === 'node' ? name : disclosableName(this.#caller, resource, { found: name, by: id })
    const joinLimit = resource === 'service' ? this.#joinLimit(name) : []
    return {
      ...(joinLimit.length > 0 && { joinLimit }),
      accessor: this.#caller.secret === '' ? '' : denied.accessor,
      ...(disclosed !== undefined && { permission: `${resource}:${access} on ${JSON.stringify(disclosed)}` }),
      denied,
    }
  }

  /** The services that the token of an enrolled machine names, unless the denied service is among them. */
  #joinLimit(deniedService: string): readonly string[] {
    const token = this.#state.tokens.get(this.#caller.token?.accessor ?? '')
    if (token?.boundNode === undefined || this.#state.enrollments.get(token.boundNode) === undefined) return []
    const isAllowed = this.#caller.authorizer.allows('service', 'write', deniedService)
    return isAllowed ? [] : token.serviceIdentities.map(({ service }) => service)
  }

  /** @param request called only if the caller is subject to ACLs */
  #mayRegister(kind: DeniedSyncEntry['kind'], id: string, request: () => RegisterRequest): boolean {
    return this.#permits(kind, id, () => {
      authorizeRegister(this.#caller, this.#state, request())
    })
  }

  #permits(kind: DeniedSyncEntry['kind'], id: string, check: () => void): boolean {
    if (this.#caller.unrestricted) return true
    try {
      check()
      return true
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.denials.push({
        kind,
        id,
        reason: error.hint ?? error.message,
        ...(error instanceof AccessDenied && this.#details(error, id)),
      })
      return false
    }
  }
}
