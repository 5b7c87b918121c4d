import { isAclName, type NamedObject } from '../../policy/index.js'
import { MusterError } from '../../lib/errors.js'

/** Creates an ACL validation error. Consul returns status 500 for nearly all of these. */
export const invalidAcl = (message: string, hint?: string): MusterError =>
  new MusterError('ACL_INVALID', message, hint === undefined ? {} : { hint })

export const aclNotFound = (hint?: string): MusterError =>
  new MusterError('ACL_NOT_FOUND', 'ACL not found', { status: 403, ...(hint !== undefined && { hint }) })

/** Creates the error for a secret that matches no token. */
export const unknownSecret = (): MusterError =>
  aclNotFound('no token has the secret that was sent: it may be mistyped, or the token has expired or was deleted')

/** Creates a permission denied error. Pass `reason` only where Consul includes one. */
export const permissionDenied = (reason = '', hint?: string): MusterError =>
  new MusterError('ACL_DENIED', `Permission denied${reason === '' ? '' : `: ${reason}`}`, {
    status: 403,
    ...(hint !== undefined && { hint }),
  })

/** In characters. */
const maxDescriptionLength = 8192

/** @throws MusterError ACL_INVALID if the name or description of a policy, role or auth method is invalid */
export function assertNamed(kind: NamedObject, name: string, description: string): void {
  if (name === '') throw invalidAcl(`Invalid ${kind}: no Name is set`)
  if (!isAclName(kind, name))
    throw invalidAcl(`Invalid ${kind}: invalid Name. Only alphanumeric characters, '-' and '_' are allowed`)
  assertDescription(kind, description)
}

/** @throws MusterError ACL_INVALID if the description is too long */
export function assertDescription(kind: string, description: string): void {
  if (description.length > maxDescriptionLength)
    throw invalidAcl(
      `Invalid ${kind}: the Description has ${description.length} characters, at most ${maxDescriptionLength} are allowed`,
    )
}

const rootNames: ReadonlySet<string> = new Set(['allow', 'deny', 'manage'])

/** Whether this is the name of a root policy of the legacy ACL system, which cannot be used as a secret. */
export const isRootName = (secret: string): boolean => rootNames.has(secret)
