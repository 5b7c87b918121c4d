import { aclNotFound, type Instance, type PreparedQuery } from '../catalog/index.js'
import type { Caller } from '../common/access.js'
import { MusterError } from '../common/errors.js'
import type { DnsAccess } from './gathering.js'

type Holder = Pick<Caller, 'authorizer' | 'token'>

/** Told of what is not shown for want of the right to read it, and of whose token that is; '' for none to name. */
export type DnsRefused = (accessor: string, resource: 'node' | 'service', name: string) => void

interface DnsRightsParts {
  /** @throws MusterError for a token that there is not */
  readonly rights: { of(secret: string): Pick<Caller, 'authorizer' | 'token'> }
  readonly onRefused?: DnsRefused
  /** The token that answers over DNS are filtered by; '' for none. */
  readonly token: () => string
}

/**
 * What DNS may show. The token is looked up anew for each question, so that it counts at once that it has expired, was
 * deleted or may do something else. Where there is no such token nothing is answered.
 */
export class DnsRights implements DnsAccess {
  readonly #parts: DnsRightsParts
  #last: Holder['authorizer'] | undefined
  #epoch = 0
  #isInvalid = false

  constructor(parts: DnsRightsParts) {
    this.#parts = parts
  }

  get epoch(): number {
    this.#now()
    return this.#epoch
  }

  get isTokenInvalid(): boolean {
    this.#now()
    return this.#isInvalid
  }

  node(name: string): boolean {
    return this.#may(this.#required(), 'node', name)
  }

  service(name: string): boolean {
    return this.#may(this.#required(), 'service', name)
  }

  #may({ authorizer, token }: Holder, resource: Parameters<DnsRefused>[1], name: string): boolean {
    const may = authorizer.allows(resource, 'read', name)
    if (!may) this.#parts.onRefused?.(token?.accessor ?? '', resource, name)
    return may
  }

  #required(): Holder {
    const found = this.#now()
    if (found === undefined) throw aclNotFound()
    return found
  }

  #now(): Holder | undefined {
    const result = this.#lookUp()
    const found = result instanceof MusterError ? undefined : result
    const isInvalid = result instanceof MusterError && result.code.startsWith('ACL_')
    if (found?.authorizer !== this.#last || isInvalid !== this.#isInvalid) {
      this.#last = found?.authorizer
      this.#isInvalid = isInvalid
      this.#epoch++
    }
    return found
  }

  #lookUp(): Holder | MusterError {
    try {
      return this.#parts.rights.of(this.#parts.token())
    } catch (error) {
      if (error instanceof MusterError) return error
      throw error
    }
  }
}

/**
 * Whether what a prepared query found may be shown: by the token of the query, or that of whoever asks where it has
 * none. Both throw ACL_NOT_FOUND for a token that there is not.
 */
export const seesFound =
  (rights: DnsRightsParts['rights'], asker: () => string) =>
  ({ token }: Pick<PreparedQuery, 'token'>, { node, service }: Instance): boolean => {
    const { authorizer } = rights.of(token || asker())
    return authorizer.allows('node', 'read', node.node) && authorizer.allows('service', 'read', service.name)
  }
