import {
  mergeNodeIdentities,
  mergeServiceIdentities,
  mergeTemplatedPolicies,
  nodeIdentityError,
  serviceIdentityError,
  templatedPolicyError,
  type NodeIdentity,
  type ServiceIdentity,
  type TemplatedPolicy,
} from '../../../policy/index.js'
import { isIdentityName } from '../../../model/acl/identity-names.js'
import { isEnrolledName } from '../../../model/acl/join-scope.js'
import { compareText } from '../../../lib/text/text-order.js'
import { invalidAcl } from '../../../catalog/acl/names.js'
import type { Grants } from '../../../catalog/acl/types.js'

/** A reference to a policy or role: by ID, or by name if the ID is ''. */
export interface AclLink {
  readonly id: string
  readonly name: string
}

/** The policies and identities requested for a token or role. */
export interface GrantsRequest {
  readonly policies: readonly AclLink[]
  readonly serviceIdentities: readonly ServiceIdentity[]
  readonly nodeIdentities: readonly NodeIdentity[]
  readonly templatedPolicies: readonly TemplatedPolicy[]
  /** Do not sort the identities. Tools compare them with what they sent. */
  readonly retainsOrder?: boolean
}

/** Maximum links of each kind per token or role. Typical use is about ten. */
const maxLinks = 1000

/**
 * Validates and deduplicates the identities and templated policies of a token or role.
 * @throws MusterError ACL_INVALID with Consul's message
 */
export function resolveIdentities(
  { serviceIdentities, nodeIdentities, templatedPolicies, retainsOrder = false }: Omit<GrantsRequest, 'policies'>,
  holder: 'token' | 'role',
  isLocal = false,
  isBound = false,
): Omit<Grants, 'policies'> {
  // Enrollment gives bound tokens identities with dots and capitals, and such a token must be writable as it is read.
  const isName = (name: string): boolean => isIdentityName(name) || (isBound && isEnrolledName(name))
  assertWithinLimit('service identities', serviceIdentities)
  assertWithinLimit('node identities', nodeIdentities)
  assertWithinLimit('templated policies', templatedPolicies)
  throwFirstError(serviceIdentities.map(identity => serviceIdentityError(identity, holder, isLocal, isName)))
  throwFirstError(nodeIdentities.map(identity => nodeIdentityError(identity, holder, isName)))
  throwFirstError(templatedPolicies.map(use => templatedPolicyError(use, holder, isLocal)))
  const merged = {
    serviceIdentities: mergeServiceIdentities(serviceIdentities),
    nodeIdentities: mergeNodeIdentities(nodeIdentities),
    templatedPolicies: mergeTemplatedPolicies(templatedPolicies),
  }
  return retainsOrder ? merged : { ...merged, ...sorted(merged) }
}

const sorted = ({ serviceIdentities, nodeIdentities }: Omit<Grants, 'policies'>) => ({
  serviceIdentities: serviceIdentities
    .map(({ service, datacenters }) => ({ service, datacenters: [...datacenters].sort(compareText) }))
    .sort((a, b) => compareText(a.service, b.service)),
  nodeIdentities: [...nodeIdentities].sort(
    (a, b) => compareText(a.node, b.node) || compareText(a.datacenter, b.datacenter),
  ),
})

/**
 * Resolves links to unique IDs, in the given order.
 * @throws MusterError ACL_INVALID with Consul's message if a target does not exist
 */
export function resolveLinks(
  kind: 'policy' | 'role',
  links: readonly AclLink[],
  table: {
    get(id: string): { readonly id: string } | undefined
    named(name: string): { readonly id: string } | undefined
  },
): readonly string[] {
  assertWithinLimit(kind === 'policy' ? 'policies' : 'roles', links)
  const ids = links.map(({ id, name }) => {
    const found = id === '' ? table.named(name) : table.get(id)
    if (found !== undefined) return found.id
    throw invalidAcl(
      id === ''
        ? `No such ACL ${kind} with name ${JSON.stringify(name)}`
        : `No such ACL ${kind} with ID ${JSON.stringify(id)}`,
      `run "muster acl ${kind} list" to see the existing ones`,
    )
  })
  return [...new Set(ids)]
}

function throwFirstError(errors: readonly (string | undefined)[]): void {
  const message = errors.find(text => text !== undefined)
  if (message !== undefined) throw invalidAcl(message, 'identity names must be lowercase; use a policy for other names')
}

function assertWithinLimit(kind: string, list: readonly unknown[]): void {
  if (list.length > maxLinks) throw invalidAcl(`${list.length} ${kind} are given, at most ${maxLinks} are allowed`)
}
