// Turns the difference between two copies of a node into Consul's transaction operations.

import { number } from '../../../lib/data/field-values.js'
import { grouped } from '../../../lib/data/grouped.js'
import { sameData, type Fields } from '../../../lib/data/plain-data.js'
import { deleteNodeOperation } from './mark.js'
import { livenessCheckId, type CheckCopy, type NodeCopy, type ServiceCopy } from './node-copy.js'
import type { ConsulNode } from './plan.js'

/** Operations that belong in one transaction, so that no instance appears without its checks. */
export type Change = readonly Fields[]

export interface NodeUpdate {
  readonly node: string
  /** The first one fails if the node has changed since it was read, and the others must then fail too. */
  readonly changes: readonly Change[]
  /** Bodies for `/v1/catalog/register`. The transactions of Consul 1.10 drop a service's tagged addresses. */
  readonly registrations: readonly Fields[]
}

export const nodeRemoval = ({ entry, content }: ConsulNode): NodeUpdate => ({
  node: content.node.Node,
  changes: [[deleteNodeOperation(entry)]],
  registrations: [],
})

export const livenessRemoval = ({ content: { node } }: ConsulNode): NodeUpdate => ({
  node: node.Node,
  changes: [[{ Check: { Verb: 'delete', Check: { Node: node.Node, CheckID: livenessCheckId } } }]],
  registrations: [],
})

/** Returns undefined if the copy is current. */
export function nodeUpdate(wanted: NodeCopy, existing: ConsulNode | undefined): NodeUpdate | undefined {
  const { Node, Address, TaggedAddresses, Meta } = wanted.node
  const present = existing?.content ?? { node: undefined, services: [], checks: [] }
  const presentServices = new Map(present.services.map(service => [service.ID, service]))
  const presentChecks = new Map(present.checks.map(check => [check.CheckID, check]))
  const checksOf = grouped(wanted.checks, ({ ServiceID }) => ServiceID)
  const checkOperation = (Verb: string, check: CheckCopy): Fields => ({ Check: { Verb, Check: { ...check, Node } } })
  const serviceOperation = (Verb: string, Service: ServiceCopy): Fields => ({ Service: { Verb, Node, Service } })
  const changedChecks = (serviceId: string): Change =>
    (checksOf.get(serviceId) ?? [])
      .filter(check => !sameData(check, presentChecks.get(check.CheckID)))
      .map(check => checkOperation('set', check))

  // Consul 2 rejects a new name for a service ID, so such a service is deleted first, and added in the next round.
  const names = new Map(wanted.services.map(({ ID, Service }) => [ID, Service]))
  const gone = new Set(present.services.flatMap(({ ID, Service }) => (names.get(ID) === Service ? [] : ID)))
  const checkIds = new Set(wanted.checks.map(({ CheckID }) => CheckID))
  const goneChecks = present.checks.filter(one => !checkIds.has(one.CheckID) && !gone.has(one.ServiceID))
  const changes: Change[] = present.services.flatMap(one =>
    gone.has(one.ID) ? [[serviceOperation('delete', one)]] : [],
  )
  const registrations: Fields[] = []
  for (const service of wanted.services.filter(({ ID }) => !gone.has(ID))) {
    const before = presentServices.get(service.ID)
    const differs = !sameData({ ...before, TaggedAddresses: service.TaggedAddresses }, service)
    changes.push([...(differs ? [serviceOperation('set', service)] : []), ...changedChecks(service.ID)])
    if (!differs && !sameData(before, service))
      registrations.push({ Node, Address, TaggedAddresses, NodeMeta: Meta, SkipNodeUpdate: true, Service: service })
  }
  // After the new checks, so that an instance is never without one.
  changes.push(...goneChecks.map(check => [checkOperation('delete', check)]))

  const [nodeChecks, others] = [changedChecks(''), changes.filter(change => change.length > 0)]
  if (nodeChecks.length + others.length + registrations.length === 0 && sameData(present.node, wanted.node))
    return undefined
  const guard = { Node: { Verb: 'cas', Node: { ...wanted.node, ModifyIndex: number(existing?.entry.ModifyIndex, 0) } } }
  return { node: Node, changes: [[guard, ...nodeChecks], ...others], registrations }
}
