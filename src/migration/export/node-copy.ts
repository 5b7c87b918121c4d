// What the export writes of a node. Both clusters' nodes are reduced to this form, so that they can be compared.

import type { CatalogReads, Node } from '../../catalog/index.js'
import { list, number, stringMap, text } from '../../lib/json/lenient.js'
import { fieldsOf, objectsOf, type Fields } from '../../lib/data/plain-data.js'
import type { CheckJson, NodeDetailsJson, ServiceJson } from '../../model/api/catalog.js'
import type { Unchecked } from '../../model/api/common.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { livenessCheckId, markKey, markOutput } from './mark.js'
import { isSharedService } from '../mirror/node-request.js'

/** It has only the fields that every Consul accepts. */
export interface ServiceCopy extends Pick<
  ServiceJson,
  'ID' | 'Service' | 'Address' | 'Port' | 'Weights' | 'EnableTagOverride'
> {
  readonly Tags: readonly string[]
  readonly TaggedAddresses: Fields
  readonly Meta: Fields
}

/** It has no definition, which consul-esm would run, and not the check's own output, which changes too often. */
export interface CheckCopy extends Pick<
  CheckJson,
  'CheckID' | 'Name' | 'Status' | 'Notes' | 'ServiceID' | 'ServiceName' | 'Output' | 'Type'
> {
  /** Consul copies them from the service only when the check is written. */
  readonly ServiceTags: readonly string[]
}

export interface NodeCopy {
  /** It has no ID, so that a Consul agent can take the name back. */
  readonly node: {
    readonly Node: string
    readonly Address: string
    readonly TaggedAddresses: Fields
    readonly Meta: Fields
  }
  readonly services: readonly ServiceCopy[]
  readonly checks: readonly CheckCopy[]
}

/**
 * Omits the keys on which consul-esm acts, and Consul's own. Each key is a TXT record in Consul's SRV answers, and with
 * those and the mark, three instances would no longer fit into 512 bytes.
 */
const exportedMeta = (meta: Fields): Fields =>
  Object.fromEntries(Object.entries(meta).filter(([key]) => !/^(?:consul-|external-(?:node|probe)$)/.test(key)))

const failedAgentOutput = 'The muster agent of this node has failed'

/**
 * If the node's agent has failed, all its service checks are critical. Programs that read `/v1/health/state`, such as
 * fabio, recognize a dead node only by the ID `serfHealth`.
 */
export function copyOfLocalNode(catalog: CatalogReads, node: Node, clusterId: string): NodeCopy {
  const services = catalog.services.ofNode(node.node).filter(({ kind, name }) => isSharedService(kind, name))
  const tagsOf = new Map([['', []], ...services.map(({ id, tags }) => [id, tags] as const)])
  const hasFailed = catalog.checks.get(node.node, serfHealthCheckId)?.status === 'critical'
  const checks = catalog.checks.ofNode(node.node).filter(one => tagsOf.has(one.serviceId) && one.id !== livenessCheckId)
  return {
    node: {
      Node: node.node,
      Address: node.address,
      TaggedAddresses: node.taggedAddresses ?? {},
      Meta: { ...exportedMeta(node.meta ?? {}), [markKey]: clusterId },
    },
    services: services.map(({ id, name, tags, address, taggedAddresses, port, meta, weights, enableTagOverride }) => ({
      ID: id,
      Service: name,
      Tags: tags,
      Address: address,
      TaggedAddresses: Object.fromEntries(
        Object.entries(taggedAddresses ?? {}).map(([key, one]) => [key, { Address: one.address, Port: one.port }]),
      ),
      Port: port,
      Meta: meta ?? {},
      Weights: { Passing: weights.passing, Warning: weights.warning },
      EnableTagOverride: enableTagOverride,
    })),
    checks: checks.map(({ id, name, status, notes, serviceId, serviceName, type }) => ({
      CheckID: id === serfHealthCheckId ? livenessCheckId : id,
      Name: id === serfHealthCheckId ? 'muster Agent Status' : name,
      Status: hasFailed && serviceId !== '' ? 'critical' : status,
      Notes: notes,
      ServiceID: serviceId,
      ServiceName: serviceName,
      ServiceTags: tagsOf.get(serviceId) ?? [],
      Output: id === serfHealthCheckId ? markOutput(clusterId) : hasFailed && serviceId !== '' ? failedAgentOutput : '',
      Type: type,
    })),
  }
}

/** @param listed an entry of `/v1/internal/ui/nodes` */
export const copyOfConsulNode = (listed: Unchecked<NodeDetailsJson>): NodeCopy => ({
  node: {
    Node: text(listed.Node),
    Address: text(listed.Address),
    TaggedAddresses: stringMap(listed.TaggedAddresses) ?? {},
    Meta: stringMap(listed.Meta) ?? {},
  },
  services: objectsOf(listed.Services).map(
    ({ ID, Service, Tags, Address, TaggedAddresses, Port, Meta, Weights, EnableTagOverride }) => ({
      ID: text(ID),
      Service: text(Service),
      Tags: list(Tags),
      Address: text(Address),
      TaggedAddresses: fieldsOf(TaggedAddresses),
      Port: number(Port, 0),
      Meta: stringMap(Meta) ?? {},
      Weights: { Passing: number(fieldsOf(Weights).Passing, 1), Warning: number(fieldsOf(Weights).Warning, 1) },
      EnableTagOverride: EnableTagOverride === true,
    }),
  ),
  checks: objectsOf(listed.Checks).map(
    ({ CheckID, Name, Status, Notes, ServiceID, ServiceName, ServiceTags, Output, Type }) => ({
      CheckID: text(CheckID),
      Name: text(Name),
      Status: text(Status),
      Notes: text(Notes),
      ServiceID: text(ServiceID),
      ServiceName: text(ServiceName),
      ServiceTags: list(ServiceTags),
      Output: text(Output),
      Type: text(Type),
    }),
  ),
})

export const statusOf = (copy: NodeCopy | undefined, checkId: string): string | undefined =>
  copy?.checks.find(({ CheckID }) => CheckID === checkId)?.Status
