import type { Access, AclAuthorizer, Resource } from '../model/acl/access.js'
import type { NodeBinding } from '../model/acl/node-binding.js'
import { MusterError } from '../lib/errors.js'
import { Authorizer } from './authorizer.js'
import { ruleFor } from './denials/rule-for.js'
import { ruleText } from './rules/rule-text.js'

/** An unvalidated query about the caller's own permissions, such as `key`, `app/`, `write-prefix`. */
export interface PermissionQuery {
  readonly resource: string
  /** The resource name, or '' for none. */
  readonly segment: string
  readonly access: string
}

const plain: readonly string[] = ['read', 'write']

/** Valid access levels for each resource. */
const accesses: Readonly<Record<Resource, readonly string[]>> = {
  acl: plain,
  agent: plain,
  event: plain,
  intention: plain,
  key: ['read', 'list', 'write', 'write-prefix'],
  keyring: plain,
  mesh: plain,
  node: plain,
  operator: plain,
  query: plain,
  service: plain,
  session: plain,
}

/** The result of a permission query, with its reason. */
export interface PermissionExplanation {
  readonly allowed: boolean
  /** The deciding policy and rule. Undefined if no rule matches. */
  readonly decidedBy?: { readonly policy: string; readonly rule: string }
  /** Set if the token's binding denies the access, which no rule can then grant. */
  readonly binding?: NodeBinding
  /** A rule that would grant the access. */
  readonly grantedBy: string
}

/**
 * Returns whether the access is allowed.
 * @throws MusterError ACL_QUESTION (400) with Consul's message if the resource or access level is unknown
 */
export function evaluatePermissionQuery(permissions: AclAuthorizer, query: PermissionQuery): boolean {
  const { resource, access } = validateQuery(query)
  const { segment } = query
  return access === 'write-prefix'
    ? permissions.allowsAll('key', 'write', segment)
    : permissions.allows(resource, access, segment)
}

/**
 * Evaluates a permission query and returns the reason.
 * @throws MusterError ACL_QUESTION (400), also for `write-prefix`, which no single rule decides
 */
export function explainPermissionQuery(permissions: AclAuthorizer, query: PermissionQuery): PermissionExplanation {
  if (!(permissions instanceof Authorizer)) throw invalidQuery('Bad request: there is no rule behind these rights')
  const { resource, access } = validateQuery(query)
  if (access === 'write-prefix')
    throw invalidQuery('Bad request: write-prefix depends on many rules: ask about one key')
  const reason = permissions.explain(resource, access, query.segment)
  return {
    allowed: reason.allowed,
    ...('rule' in reason && { decidedBy: { policy: reason.policy, rule: ruleText(reason.rule) } }),
    ...('binding' in reason && { binding: reason.binding }),
    grantedBy: ruleFor({ resource, access, name: query.segment || undefined, isPrefix: false }),
  }
}

function validateQuery({ resource: requested, access }: PermissionQuery): {
  readonly resource: Resource
  readonly access: Access | 'write-prefix'
} {
  // muster has no `peering` rules, and without one Consul applies the `operator` rule.
  const resource = requested === 'peering' ? 'operator' : requested
  if (!isResource(resource))
    throw invalidQuery(`Bad request: Invalid ACL resource requested: ${JSON.stringify(resource)}`)
  if (!accesses[resource].includes(access) || !(isAccess(access) || access === 'write-prefix'))
    throw invalidQuery(`Bad request: Invalid access level for ${resource} resource: ${access}`)
  return { resource, access }
}

const isResource = (text: string): text is Resource => Object.hasOwn(accesses, text)
const isAccess = (text: string): text is Access => text === 'read' || text === 'list' || text === 'write'

const invalidQuery = (message: string): MusterError => new MusterError('ACL_QUESTION', message, { status: 400 })
