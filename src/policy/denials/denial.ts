import {
  hasToken,
  type Access,
  type Caller,
  type RequestedRead,
  type Requirement,
  type Requirements,
  type Resource,
} from '../../model/acl/access.js'
import { describeBinding } from '../../model/acl/node-binding.js'
import { bindingDenies } from '../binding.js'
import { AccessDenied, type MissingPermission } from './missing-permission.js'
import { ruleChanges } from './rule-changes.js'

/**
 * Checks the access requirements of an HTTP request or RPC before it is handled.
 * @throws MusterError ACL_DENIED
 */
export function checkAccessRequirements<Request>(
  caller: Caller,
  requires: Requirements<Request>,
  request: Request,
): void {
  if (caller.unrestricted || requires === 'nothing' || 'checkedByHandler' in requires) return
  const name = requires.name?.(request)
  if (!caller.authorizer.allows(requires.resource, requires.access, name))
    throw denied(caller, requires.resource, requires.access, name, requires.denial)
}

/** The name of an object that a request looked up `by` an ID or another string. */
export interface ResolvedName {
  readonly found: string
  readonly by: string
}

/** The name that a permission applies to: either supplied by the request or resolved from it. */
export type Subject = string | ResolvedName

/** @throws MusterError ACL_DENIED if the caller lacks the permission */
export function checkPermission(
  caller: Caller,
  resource: Resource,
  access: Access,
  subject?: Subject,
  denial?: DenialOptions,
): void {
  if (!caller.unrestricted && !caller.authorizer.allows(resource, access, nameOf(subject)))
    throw denied(caller, resource, access, subject, denial)
}

const nameOf = (subject: Subject | undefined): string | undefined =>
  typeof subject === 'object' ? subject.found : subject

/**
 * Returns the name if a denial may disclose it. A name that the request did not supply is disclosed only to callers who
 * can read it, since IDs are easier to obtain than names.
 */
export const disclosableName = (
  { authorizer }: Pick<Caller, 'authorizer'>,
  resource: Resource,
  subject: Subject,
): string | undefined =>
  typeof subject === 'string' || isNamedInRequest(subject) || authorizer.allows(resource, 'read', subject.found)
    ? nameOf(subject)
    : undefined

/** Whether the request spelled out the name: as the ID itself, or in the check ID that is generated from it. */
const isNamedInRequest = ({ found, by }: ResolvedName): boolean =>
  by === found || by.replace(/:\d+$/, '') === `service:${found}`

/**
 * Checks that the caller can write every possible key under a prefix, as a recursive delete requires.
 * @throws MusterError ACL_DENIED
 */
export function checkWritesTree(caller: Caller, prefix: string): void {
  if (!caller.unrestricted && !caller.authorizer.allowsAll('key', 'write', prefix))
    throw denied(caller, 'key', 'write', prefix, { isPrefix: true })
}

type DenialOptions = NonNullable<Requirement<never>['denial']>

/** Creates the error for a missing permission. The hint identifies the token and a rule that would grant it. */
export const denied = (
  caller: Requester,
  resource: Resource,
  access: Access,
  subject: Subject | undefined,
  { message = 'Permission denied', status = 403, isPrefix = false }: Partial<DenialOptions & MissingPermission> = {},
): AccessDenied => {
  const name = subject === undefined ? undefined : disclosableName(caller, resource, subject)
  const hint =
    subject !== undefined && name === undefined && caller.unresolved !== true
      ? lacksOnHidden(caller, resource, access)
      : remedy(caller, [{ resource, access, name, isPrefix }])
  // ACL administrators get the actual name.
  const missing: MissingPermission = { resource, access, name: nameOf(subject), isPrefix }
  return new AccessDenied(message, { status, hint }, caller, missing, name)
}

type Requester = Pick<Caller, 'token' | 'authorizer' | 'secret' | 'isDecided' | 'unresolved'>

/** Describes the token for messages, without its secret. */
function describeToken(caller: Requester): string {
  if (!hasToken(caller)) return 'a request without a token'
  return caller.token === undefined ? 'the recovery token' : `token ${caller.token.accessor}`
}

const lacksOnHidden = (caller: Requester, resource: Resource, access: Access): string =>
  `${describeToken(caller)} lacks ${resource}:${access} on the requested object, whose name it may not see`

const describePermission = ({ resource, access, name, isPrefix }: MissingPermission): string =>
  `${resource}:${access}${name === undefined ? '' : ` on ${isPrefix ? 'all that begins with ' : ''}${JSON.stringify(name)}`}`

/** Describes the missing permissions and the rules that would grant them. */
function remedy(caller: Requester, permissions: readonly MissingPermission[]): string {
  if (caller.unresolved === true)
    return 'no server could be reached to resolve the token, so acl.down_policy applies; "muster ready" shows the cause'
  const lacks = `${describeToken(caller)} lacks ${permissions.map(describePermission).join(' and ')}`
  const { binding } = caller.authorizer
  if (
    binding !== undefined
    && permissions.some(({ resource, access, name }) => bindingDenies(binding, resource, access, name))
  )
    return `${lacks}: it ${describeBinding(binding)}, whatever its policies allow; use another token`
  // Another token does not have the rules of the anonymous token.
  const { add, remove } = ruleChanges(hasToken(caller) ? caller.authorizer : undefined, permissions)
  return hasToken(caller)
    ? `${lacks}; add ${add} to one of its policies${remove === '' ? '' : `, and remove ${remove}, which takes precedence`}`
    : `${lacks}; use a token that has ${add} in a policy`
}

/**
 * Returns a hint if the caller's rules filter out every possible result, or undefined if some may be visible. It
 * depends only on the rules and the request, so it reveals nothing about the data.
 */
export function allFilteredHint(caller: Caller, reads: readonly RequestedRead[]): string | undefined {
  const { authorizer, unrestricted, unresolved } = caller
  if (unrestricted || reads.every(({ resource }) => authorizer.allowsSome(resource, 'read'))) return undefined
  const lacking = reads.filter(({ resource, name }) =>
    name === undefined ? !authorizer.allowsSome(resource, 'read') : !authorizer.allows(resource, 'read', name),
  )
  const hidden = lacking.find(({ isHidden }) => isHidden)
  if (hidden !== undefined && unresolved !== true) return lacksOnHidden(caller, hidden.resource, 'read')
  return remedy(
    caller,
    lacking.map(({ resource, name, isPrefix = false }) => ({ resource, access: 'read', name, isPrefix })),
  )
}
