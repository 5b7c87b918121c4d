import type { NodeIdentity, ServiceIdentity } from './identities.js'
import type { TemplatedPolicy } from './templated-policies.js'

/** Parses `web` or `web:dc1,dc2`. Returns undefined for any other format. */
export function readServiceIdentity(text: string): ServiceIdentity | undefined {
  const [service = '', datacenters, ...more] = text.split(':')
  if (service === '' || more.length > 0) return undefined
  return { service, datacenters: datacenters === undefined ? [] : datacenters.split(',') }
}

/**
 * Parses `n1:dc1`. Returns undefined for any other format.
 * @param datacenter the default datacenter; if omitted, the string must specify one
 */
export function readNodeIdentity(text: string, datacenter = ''): NodeIdentity | undefined {
  const [node = '', nodeDatacenter = datacenter, ...more] = text.split(':')
  return node === '' || nodeDatacenter === '' || more.length > 0 ? undefined : { node, datacenter: nodeDatacenter }
}

/** Parses `builtin/dns` or `builtin/service:web`. */
export function readTemplatedPolicy(text: string): TemplatedPolicy {
  const colon = text.indexOf(':')
  return colon < 0
    ? { template: text, name: '', datacenters: [] }
    : { template: text.slice(0, colon), name: text.slice(colon + 1), datacenters: [] }
}
