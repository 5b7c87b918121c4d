import {
  joinNodeIdentities,
  joinServiceIdentities,
  joinTemplatedPolicies,
  nodeIdentityError,
  serviceIdentityError,
  templatedPolicyError,
  type NodeIdentity,
  type ServiceIdentity,
  type TemplatedPolicy,
} from '../../policy/index.js'
import { compareText } from '../../../lib/text/text-order.js'
import { invalidAcl } from '../../../catalog/acl/names.js'
import type { Grants } from '../../../catalog/acl/types.js'

/** A reference to a policy or role: by ID, or by name if the ID is ''. */
export interface Link {
  readonly id: string
  readonly name: string
}

/** The policies and identities requested for a token or role. */
export interface GrantsRequest {
  readonly policies: readonly Link[]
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
): Omit<Grants, 'policies'> {
  assertWithinLimit('service identities', serviceIdentities)
  assertWithinLimit('node identities', nodeIdentities)
  assertWithinLimit('templated policies', templatedPolicies)
  throwFirstError(serviceIdentities.map(identity => serviceIdentityError(identity, holder, isLocal)))
  throwFirstError(nodeIdentities.map(identity => nodeIdentityError(identity, holder)))
  throwFirstError(templatedPolicies.map(use => templatedPolicyError(use, holder, isLocal)))
  const joined = {
    serviceIdentities: joinServiceIdentities(serviceIdentities),
    nodeIdentities: joinNodeIdentities(nodeIdentities),
    templatedPolicies: joinTemplatedPolicies(templatedPolicies),
  }
  return retainsOrder ? joined : { ...joined, ...sorted(joined) }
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
  what: 'policy' | 'role',
  links: readonly Link[],
  there: {
    get(id: string): { readonly id: string } | undefined
    named(name: string): { readonly id: string } | undefined
  },
): readonly string[] {
  assertWithinLimit(what === 'policy' ? 'policies' : 'roles', links)
  const ids = links.map(({ id, name }) => {
    const found = id === '' ? there.named(name) : there.get(id)
    if (found !== undefined) return found.id
    throw invalidAcl(
      id === ''
        ? `No such ACL ${what} with name ${JSON.stringify(name)}`
        : `No such ACL ${what} with ID ${JSON.stringify(id)}`,
      `run "muster acl ${what} list" to see the existing ones`,
    )
  })
  return [...new Set(ids)]
}

function throwFirstError(faults: readonly (string | undefined)[]): void {
  const fault = faults.find(text => text !== undefined)
  if (fault !== undefined) throw invalidAcl(fault, 'identity names must be lowercase; use a policy for other names')
}

function assertWithinLimit(what: string, list: readonly unknown[]): void {
  if (list.length > maxLinks) throw invalidAcl(`${list.length} ${what} are given, at most ${maxLinks} are allowed`)
}
