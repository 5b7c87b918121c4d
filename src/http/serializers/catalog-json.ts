import type { Instance, Node, Service, ServiceAddresses } from '../../catalog/index.js'
import type { NodeJson, CatalogServiceJson, CheckJson, InstanceJson } from '../../model/api/catalog.js'
import type { StoredCheck } from '../../model/catalog/check-fields.js'
import { localityJson } from '../../model/catalog/locality.js'
import { optionFields } from '../../model/catalog/service-fields.js'

/** A node in `/v1/catalog/nodes`. */
export const nodeJson = (node: Node, datacenter: string): NodeJson => ({
  ID: node.id,
  Node: node.node,
  Address: node.address,
  Datacenter: datacenter,
  TaggedAddresses: node.taggedAddresses,
  Meta: node.meta,
  ...localityJson(node.locality),
  ...(node.origin !== undefined && { Origin: node.origin }),
  CreateIndex: node.created,
  ModifyIndex: node.modified,
})

/** A service nested in a node or health entry. Empty `Meta` is null, which Consul does here and nowhere else. */
export const nodeServiceJson = (service: Service): CatalogServiceJson => ({
  ...(service.kind !== '' && { Kind: service.kind }),
  ID: service.id,
  Service: service.name,
  Tags: service.tags,
  Address: service.address,
  ...taggedAddresses('TaggedAddresses', service.taggedAddresses),
  Meta: service.meta === null || isEmpty(service.meta) ? null : service.meta,
  Port: service.port,
  ...optionFields.toApi(service),
  ...(service.socketPath !== '' && { SocketPath: service.socketPath }),
  Weights: { Passing: service.weights.passing, Warning: service.weights.warning },
  EnableTagOverride: service.enableTagOverride,
  Proxy: proxyJson(service.mesh?.proxy),
  Connect: service.mesh?.connect ?? {},
  CreateIndex: service.created,
  ModifyIndex: service.modified,
})

/** An instance in `/v1/catalog/service/:name`, with node and service fields flattened. */
export const catalogServiceJson = ({ node, service }: Pick<Instance, 'node' | 'service'>, datacenter: string) => ({
  ID: node.id,
  Node: node.node,
  Address: node.address,
  Datacenter: datacenter,
  TaggedAddresses: node.taggedAddresses,
  NodeMeta: node.meta,
  ServiceKind: service.kind,
  ServiceID: service.id,
  ServiceName: service.name,
  ServiceTags: service.tags,
  ServiceAddress: service.address,
  ...taggedAddresses('ServiceTaggedAddresses', service.taggedAddresses),
  ServiceWeights: { Passing: service.weights.passing, Warning: service.weights.warning },
  ServiceMeta: service.meta ?? {},
  ServicePort: service.port,
  ...optionFields.toApi(service, 'Service'),
  ServiceSocketPath: service.socketPath,
  ServiceEnableTagOverride: service.enableTagOverride,
  ServiceProxy: proxyJson(service.mesh?.proxy),
  ServiceConnect: service.mesh?.connect ?? {},
  CreateIndex: service.created,
  ModifyIndex: service.modified,
})

/** The registered proxy configuration, plus the fields that Consul always includes. */
export const proxyJson = (proxy: Readonly<Record<string, unknown>> | undefined): Readonly<Record<string, unknown>> =>
  proxy === undefined ? {} : { Mode: '', MeshGateway: {}, Expose: {}, ...proxy }

/** Largest valid `Date` value in milliseconds. Other agents may send any number. */
const maxDateMs = 8.64e15

/** When the check last changed status, if known. Consul has no such field. */
export const statusSinceJson = ({ since }: { readonly since?: number }): { readonly StatusSince?: string } =>
  since === undefined || Math.abs(since) > maxDateMs ? {} : { StatusSince: new Date(since).toISOString() }

/** A check in `/v1/health/*`, or a local check, which has no catalog revisions. */
export const checkJson = (check: StoredCheck & { readonly created: number; readonly modified: number }): CheckJson => ({
  Node: check.node,
  CheckID: check.id,
  Name: check.name,
  Status: check.status,
  Notes: check.notes,
  Output: check.output,
  ServiceID: check.serviceId,
  ServiceName: check.serviceName,
  ServiceTags: check.serviceTags,
  Type: check.type,
  Interval: check.interval ?? '',
  Timeout: check.timeout ?? '',
  ...statusSinceJson(check),
  ExposedPort: 0,
  Definition: check.definition,
  CreateIndex: check.created,
  ModifyIndex: check.modified,
})

/** An instance and its checks in `/v1/health/service/:name`. */
export const healthEntryJson = (instance: Instance, datacenter: string): InstanceJson => ({
  Node: nodeJson(instance.node, datacenter),
  Service: nodeServiceJson(instance.service),
  Checks: instance.checks.map(checkJson),
})

/** Returns a service's tagged addresses under `key`, omitting the key if there are none. */
export function taggedAddresses(key: string, addresses: ServiceAddresses | null): Readonly<Record<string, unknown>> {
  if (addresses === null || isEmpty(addresses)) return {}
  return {
    [key]: Object.fromEntries(
      Object.entries(addresses).map(([name, { address, port }]) => [name, { Address: address, Port: port }]),
    ),
  }
}

const isEmpty = (record: object): boolean => {
  for (const _ in record) return false
  return true
}

/** In the results of prepared queries and transactions, an empty tag list is null, as in Consul. */
export const nullIfEmpty = (list: readonly string[]): readonly string[] | null => (list.length === 0 ? null : list)
