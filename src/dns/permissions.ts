import { aclNotFound, type Instance, type PreparedQuery } from '../catalog/index.js'
import { isAclError, type Caller } from '../model/acl/access.js'
import { MusterError } from '../lib/errors.js'
import type { DnsAccess } from './lookup-context.js'

type DnsCaller = Pick<Caller, 'authorizer' | 'token' | 'unresolved'>

/** Called for each entry hidden by ACLs. `accessor` identifies the token, or is '' if there is none. */
export type DnsDenialListener = (accessor: string, resource: 'node' | 'service', name: string) => void

interface DnsPermissionsDeps {
  /** @throws MusterError if the token does not exist */
  readonly permissions: { of(secret: string): DnsCaller }
  readonly onDenied?: DnsDenialListener
  /** Returns the token that filters DNS answers; '' for none. */
  readonly token: () => string
}

/**
 * Filters DNS answers by the DNS token. The token is resolved for every query, so expiry, deletion and permission
 * changes take effect immediately. If the token does not exist, queries fail.
 */
export class DnsPermissions implements DnsAccess {
  readonly #deps: DnsPermissionsDeps
  #last: DnsCaller['authorizer'] | undefined
  #epoch = 0
  #isInvalid = false

  constructor(deps: DnsPermissionsDeps) {
    this.#deps = deps
  }

  get epoch(): number {
    this.#current()
    return this.#epoch
  }

  get isTokenInvalid(): boolean {
    this.#current()
    return this.#isInvalid
  }

  get isTokenUnresolved(): boolean {
    return this.#current()?.unresolved === true
  }

  node(name: string): boolean {
    return this.#canRead(this.#required(), 'node', name)
  }

  service(name: string): boolean {
    return this.#canRead(this.#required(), 'service', name)
  }

  #canRead({ authorizer, token }: DnsCaller, resource: Parameters<DnsDenialListener>[1], name: string): boolean {
    const isAllowed = authorizer.allows(resource, 'read', name)
    if (!isAllowed) this.#deps.onDenied?.(token?.accessor ?? '', resource, name)
    return isAllowed
  }

  #required(): DnsCaller {
    const found = this.#current()
    if (found === undefined) throw aclNotFound()
    return found
  }

  #current(): DnsCaller | undefined {
    const result = this.#resolveToken()
    const found = result instanceof MusterError ? undefined : result
    const isInvalid = isAclError(result)
    if (found?.authorizer !== this.#last || isInvalid !== this.#isInvalid) {
      this.#last = found?.authorizer
      this.#isInvalid = isInvalid
      this.#epoch++
    }
    return found
  }

  #resolveToken(): DnsCaller | MusterError {
    try {
      return this.#deps.permissions.of(this.#deps.token())
    } catch (error) {
      if (error instanceof MusterError) return error
      throw error
    }
  }
}

/**
 * Returns a filter for prepared query results that uses the query's token, or the caller's if the query has none.
 * Throws ACL_NOT_FOUND if that token does not exist.
 */
export const queryResultFilter =
  (permissions: DnsPermissionsDeps['permissions'], callerToken: () => string) =>
  ({ token }: Pick<PreparedQuery, 'token'>, { node, service }: Instance): boolean => {
    const { authorizer } = permissions.of(token || callerToken())
    return authorizer.allows('node', 'read', node.node) && authorizer.allows('service', 'read', service.name)
  }
