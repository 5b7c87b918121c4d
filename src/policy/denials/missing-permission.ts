import type { DeniedPermission } from '../../consul-version.js'
import { anonymousAccessor, hasToken, type Access, type Caller, type Resource } from '../../model/acl/access.js'
import { MusterError } from '../../lib/errors.js'

export interface MissingPermission {
  readonly resource: Resource
  readonly access: Access
  /** Undefined if the request is for the resource as a whole. */
  readonly name: string | undefined
  readonly isPrefix: boolean
}

/** A permission denied error that records the missing permission. */
export class AccessDenied extends MusterError {
  readonly missing: MissingPermission
  /** Accessor ID of the caller's token, or '' if there is none. */
  readonly accessor: string
  /** What a response may disclose about the denial. */
  readonly disclosed: DeniedPermission

  constructor(
    message: string,
    options: { readonly status: number; readonly hint: string },
    caller: Pick<Caller, 'token' | 'secret' | 'isDecided'>,
    missing: MissingPermission,
    disclosedName: string | undefined,
  ) {
    super('ACL_DENIED', message, options)
    this.missing = missing
    this.accessor = caller.token?.accessor ?? ''
    this.disclosed = {
      accessor: !hasToken(caller) || this.accessor === anonymousAccessor ? undefined : this.accessor,
      permission: `${missing.resource}:${missing.access}`,
      name: disclosedName,
    }
  }
}
