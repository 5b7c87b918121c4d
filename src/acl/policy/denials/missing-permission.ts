import type { Access, Caller, Resource } from '../../model/access.js'
import { MusterError } from '../../../lib/errors.js'

export interface MissingPermission {
  readonly resource: Resource
  readonly access: Access
  /** Undefined if the request is for the resource as a whole. */
  readonly name: string | undefined
  readonly isPrefix: boolean
}

/** A permission denied error that records the missing permission. */
export class AccessDenied extends MusterError {
  readonly lacked: MissingPermission
  /** Accessor ID of the caller's token, or '' if there is none. */
  readonly accessor: string

  constructor(
    message: string,
    options: { readonly status: number; readonly hint: string },
    { token }: Pick<Caller, 'token'>,
    missing: MissingPermission,
  ) {
    super('ACL_DENIED', message, options)
    this.lacked = missing
    this.accessor = token?.accessor ?? ''
  }
}
