import type { Access, Caller, Need, Needs, Resource, Shows } from '../../model/access.js'
import { AccessDenied, type MissingPermission } from './missing-permission.js'
import { ruleFor } from './rule-for.js'

/**
 * Checks the access requirements of an HTTP request or RPC before it is handled.
 * @throws MusterError ACL_DENIED
 */
export function checkAccessRequirements<Asked>(caller: Caller, needs: Needs<Asked>, asked: Asked): void {
  if (caller.unrestricted || needs === 'nothing' || 'decidedInside' in needs) return
  const name = needs.name?.(asked)
  if (!caller.authorizer.allows(needs.resource, needs.access, name))
    throw denied(caller, needs.resource, needs.access, name, needs.refusal)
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
  about?: Subject,
  denial?: DenialOptions,
): void {
  if (!caller.unrestricted && !caller.authorizer.allows(resource, access, nameOf(about)))
    throw denied(caller, resource, access, about, denial)
}

const nameOf = (about: Subject | undefined): string | undefined => (typeof about === 'object' ? about.found : about)

/**
 * Returns the name if a denial may disclose it. A name that the request did not supply is disclosed only to callers who
 * can read it, since IDs are easier to obtain than names.
 */
export const disclosableName = (
  { authorizer }: Pick<Caller, 'authorizer'>,
  resource: Resource,
  about: Subject,
): string | undefined =>
  typeof about === 'string' || isEcho(about) || authorizer.allows(resource, 'read', about.found)
    ? nameOf(about)
    : undefined

/** Whether the request spelled out the name: as the ID itself, or in the check ID that is generated from it. */
const isEcho = ({ found, by }: ResolvedName): boolean => by === found || by.replace(/:\d+$/, '') === `service:${found}`

/**
 * Checks that the caller can write every possible key under a prefix, as a recursive delete requires.
 * @throws MusterError ACL_DENIED
 */
export function checkWritesTree(caller: Caller, prefix: string): void {
  if (!caller.unrestricted && !caller.authorizer.allowsAll('key', 'write', prefix))
    throw denied(caller, 'key', 'write', prefix, { isPrefix: true })
}

type DenialOptions = NonNullable<Need<never>['refusal']>

/** Creates the error for a missing permission. The hint identifies the token and a rule that would grant it. */
export const denied = (
  caller: Requester,
  resource: Resource,
  access: Access,
  about: Subject | undefined,
  { message = 'Permission denied', status = 403, isPrefix = false }: Partial<DenialOptions & MissingPermission> = {},
): AccessDenied => {
  const name = about === undefined ? undefined : disclosableName(caller, resource, about)
  const hint =
    about !== undefined && name === undefined && caller.unresolved !== true
      ? `${holder(caller)} lacks ${resource}:${access} on the requested object, whose name it may not see`
      : remedy(caller, { resource, access, name, isPrefix })
  // ACL administrators get the actual name.
  const missing: MissingPermission = { resource, access, name: nameOf(about), isPrefix }
  return new AccessDenied(message, { status, hint }, caller, missing, name)
}

type Requester = Pick<Caller, 'token' | 'authorizer' | 'secret' | 'unresolved'>

/** Describes the token for messages, without its secret. */
const holder = ({ secret, token }: Pick<Requester, 'token' | 'secret'>): string =>
  secret === '' ? 'a request without a token' : token === undefined ? 'the recovery token' : `token ${token.accessor}`

/** Describes the missing permission and a rule that would grant it. */
function remedy(caller: Requester, permission: MissingPermission): string {
  if (caller.unresolved === true)
    return 'no server could be reached to resolve the token, so acl.down_policy applies; "muster ready" shows the cause'
  const { resource, access, name, isPrefix } = permission
  const what = name === undefined ? '' : ` on ${isPrefix ? 'all that begins with ' : ''}${JSON.stringify(name)}`
  const lacks = `${holder(caller)} lacks ${resource}:${access}${what}`
  const rule = ruleFor(permission)
  return caller.secret === ''
    ? `${lacks}; use a token that has ${rule} in a policy`
    : `${lacks}; add ${rule} to one of its policies`
}

/**
 * Returns a hint if the caller's rules filter out every possible result, or undefined if some may be visible. It
 * depends only on the rules, so it reveals nothing about the data.
 */
export function allFilteredHint(caller: Caller, shows: Shows): string | undefined {
  if (caller.unrestricted || shows === 'nothing secret') return undefined
  for (const resource of shows)
    if (resource !== 'secrets' && !caller.authorizer.allowsSome(resource, 'read'))
      return remedy(caller, { resource, access: 'read', name: undefined, isPrefix: false })
  return undefined
}
