import type { Access, Caller, Need, Needs, Resource, Shows } from '../common/access.js'
import { AccessDenied, type LackedRight } from './lacked-right.js'
import { ruleFor } from './rule-for.js'

/** @throws MusterError ACL_DENIED when the caller lacks what a request or a call needs before it is answered */
export function checkNeeds<Asked>(caller: Caller, needs: Needs<Asked>, asked: Asked): void {
  if (caller.unrestricted || needs === 'nothing' || 'decidedInside' in needs) return
  const name = needs.name?.(asked)
  if (!caller.authorizer.allows(needs.resource, needs.access, name))
    throw denied(caller, needs.resource, needs.access, name, needs.refusal)
}

/** The name of something that a request found `by` an id, a name or a text of its own. */
export interface Found {
  readonly found: string
  readonly by: string
}

/** What a right is about: a name that the request brought, or one that it did not. */
export type Subject = string | Found

/** @throws MusterError ACL_DENIED when the caller lacks a right */
export function checkMay(caller: Caller, resource: Resource, access: Access, about?: Subject, refusal?: Refusal): void {
  if (!caller.unrestricted && !caller.authorizer.allows(resource, access, nameOf(about)))
    throw denied(caller, resource, access, about, refusal)
}

const nameOf = (about: Subject | undefined): string | undefined => (typeof about === 'object' ? about.found : about)

/**
 * The name of what a right is about as a refusal may tell it: one that the request did not bring is told only to those
 * who may read it, since ids are easier to come by than names.
 */
export const toldName = (
  { authorizer }: Pick<Caller, 'authorizer'>,
  resource: Resource,
  about: Subject,
): string | undefined =>
  typeof about === 'string' || isEcho(about) || authorizer.allows(resource, 'read', about.found)
    ? nameOf(about)
    : undefined

/** Whether the request spelled out the name: as the ID itself, or in the check ID that is generated from it. */
const isEcho = ({ found, by }: Found): boolean => by === found || by.replace(/:\d+$/, '') === `service:${found}`

/**
 * What is needed to delete all keys that begin with a text: the right to each that there could be.
 * @throws MusterError ACL_DENIED
 */
export function checkWritesTree(caller: Caller, prefix: string): void {
  if (!caller.unrestricted && !caller.authorizer.allowsAll('key', 'write', prefix))
    throw denied(caller, 'key', 'write', prefix, { isPrefix: true })
}

type Refusal = NonNullable<Need<never>['refusal']>

/** The refusal of a request whose caller lacks a right. The hint says whose it is and which rule would grant it. */
export const denied = (
  caller: Asking,
  resource: Resource,
  access: Access,
  about: Subject | undefined,
  { message = 'Permission denied', status = 403, isPrefix = false }: Partial<Refusal & LackedRight> = {},
): AccessDenied => {
  const name = about === undefined ? undefined : toldName(caller, resource, about)
  const hint =
    about !== undefined && name === undefined && caller.unresolved !== true
      ? `${holder(caller)} lacks ${resource}:${access} on the requested object, whose name it may not see`
      : remedy(caller, { resource, access, name, isPrefix })
  // Those who look after access control are told the name itself.
  const lacked: LackedRight = { resource, access, name: nameOf(about), isPrefix }
  return new AccessDenied(message, { status, hint }, caller, lacked)
}

type Asking = Pick<Caller, 'token' | 'authorizer' | 'secret' | 'unresolved'>

/** Whose token it is, for people; the secret is told to nobody. */
const holder = ({ secret, token }: Pick<Asking, 'token' | 'secret'>): string =>
  secret === '' ? 'a request without a token' : token === undefined ? 'the recovery token' : `token ${token.accessor}`

/** What a caller lacks, and what would give it. */
function remedy(caller: Asking, right: LackedRight): string {
  if (caller.unresolved === true)
    return 'no server could be reached to resolve the token, so acl.down_policy applies; "muster ready" shows the cause'
  const { resource, access, name, isPrefix } = right
  const what = name === undefined ? '' : ` on ${isPrefix ? 'all that begins with ' : ''}${JSON.stringify(name)}`
  const lacks = `${holder(caller)} lacks ${resource}:${access}${what}`
  const rule = ruleFor(right)
  return caller.secret === ''
    ? `${lacks}; use a token that has ${rule} in a policy`
    : `${lacks}; add ${rule} to one of its policies`
}

/**
 * Why somebody sees nothing of what an answer shows, whatever there is of it; undefined for those who may see some. It
 * comes from their rules alone, so it tells nothing of what there is.
 */
export function blindness(caller: Caller, shows: Shows): string | undefined {
  if (caller.unrestricted || shows === 'nothing secret') return undefined
  for (const resource of shows)
    if (resource !== 'secrets' && !caller.authorizer.allowsSome(resource, 'read'))
      return remedy(caller, { resource, access: 'read', name: undefined, isPrefix: false })
  return undefined
}
