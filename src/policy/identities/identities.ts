import { isIdentityName } from '../../model/acl/identity-names.js'

/** Grants what a service needs to register and to discover others. An empty `datacenters` means all datacenters. */
export interface ServiceIdentity {
  readonly service: string
  readonly datacenters: readonly string[]
}

/** Grants what an agent needs for its own node, in one datacenter. */
export interface NodeIdentity {
  readonly node: string
  readonly datacenter: string
}

const block = (word: string, name: string, policy: 'read' | 'write'): string =>
  `${word} "${name}" {\n\tpolicy = "${policy}"\n}`

/** Returns the rules of a service identity. The name must pass `isIdentityName` or `isEnrolledName`. */
export const serviceRules = (service: string): string =>
  [
    block('service', service, 'write'),
    block('service', `${service}-sidecar-proxy`, 'write'),
    block('service_prefix', '', 'read'),
    block('node_prefix', '', 'read'),
  ].join('\n')

/** Returns the rules of a node identity. The name must pass `isIdentityName` or `isEnrolledName`. */
export const nodeRules = (node: string): string =>
  [block('node', node, 'write'), block('service_prefix', '', 'read')].join('\n')

/** Returns Consul's error message for an invalid service identity, or undefined if it is valid. */
export function serviceIdentityError(
  { service, datacenters }: ServiceIdentity,
  holder: 'token' | 'role',
  isLocal: boolean,
  isName = isIdentityName,
): string | undefined {
  if (service === '') return `Service identity is missing the service name field on this ${holder}`
  const named = `Service identity ${JSON.stringify(service)}`
  if (isLocal && datacenters.length > 0) return `${named} cannot specify a list of datacenters on a local token`
  if (isName(service)) return undefined
  return `${named} has an invalid name. Only alphanumeric characters, '-' and '_' are allowed`
}

/** Returns Consul's error message for an invalid node identity, or undefined if it is valid. */
export function nodeIdentityError(
  { node, datacenter }: NodeIdentity,
  holder: 'token' | 'role',
  isName = isIdentityName,
): string | undefined {
  if (node === '') return `Node identity is missing the node name field on this ${holder}`
  if (datacenter === '') return `Node identity is missing the datacenter field on this ${holder}`
  if (isName(node)) return undefined
  return "Node identity has an invalid name. Only alphanumeric characters, '-' and '_' are allowed"
}

/** Deduplicates service identities, merging their datacenters. */
export function mergeServiceIdentities(identities: readonly ServiceIdentity[]): readonly ServiceIdentity[] {
  const merged = new Map<string, readonly string[]>()
  for (const { service, datacenters } of identities)
    merged.set(service, mergeDatacenters(merged.get(service), datacenters))
  return [...merged].map(([service, datacenters]) => ({ service, datacenters }))
}

/** Returns the union of two datacenter lists. An empty list means all datacenters. */
export function mergeDatacenters(
  others: readonly string[] | undefined,
  datacenters: readonly string[],
): readonly string[] {
  if (others?.length === 0 || datacenters.length === 0) return []
  return [...new Set([...(others ?? []), ...datacenters])]
}

/** Deduplicates node identities. */
export function mergeNodeIdentities(identities: readonly NodeIdentity[]): readonly NodeIdentity[] {
  const merged = new Map(identities.map(identity => [`${identity.node}\0${identity.datacenter}`, identity]))
  return [...merged.values()]
}
