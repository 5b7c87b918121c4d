// Turns the difference between two copies of a node into Consul's transaction operations.

import { grouped } from '../../lib/data/grouped.js'
import { sameData, type Fields } from '../../lib/data/plain-data.js'
import { livenessCheckId, markKey } from './mark.js'
import type { CheckCopy, NodeCopy, ServiceCopy } from './node-copy.js'
import type { ConsulNode } from './plan.js'

/** Operations that belong in one transaction, so that no instance appears without its checks. */
export type Change = readonly Fields[]

/** An `unmarked` copy has lost its metadata, so only its liveness check names the cluster. */
type CopyState = 'absent' | 'marked' | 'unmarked'

const stateOf = (node: NodeCopy['node'] | undefined): CopyState =>
  node === undefined ? 'absent' : markKey in node.Meta ? 'marked' : 'unmarked'

export interface NodeUpdate {
  readonly node: string
  /** Starts each transaction, and fails it if another writer has changed the node. */
  readonly guard?: { readonly verb: 'cas' | 'delete-cas'; readonly node: Fields; readonly state: CopyState }
  /** The node's own checks. No service is written unless Consul accepts these. */
  readonly nodeChecks: Change
  readonly changes: readonly Change[]
  /** Bodies for `/v1/catalog/register`. The transactions of Consul 1.10 drop a service's tagged addresses. */
  readonly registrations: readonly Fields[]
}

export const nodeRemoval = ({ content: { node } }: ConsulNode): NodeUpdate => ({
  node: node.Node,
  guard: { verb: 'delete-cas', node: { Node: node.Node }, state: stateOf(node) },
  nodeChecks: [],
  changes: [],
  registrations: [],
})

export const livenessRemoval = ({ content: { node } }: ConsulNode): NodeUpdate => ({
  node: node.Node,
  nodeChecks: [{ Check: { Verb: 'delete', Check: { Node: node.Node, CheckID: livenessCheckId } } }],
  changes: [],
  registrations: [],
})

/** An agent omits empty tags and metadata, and some endpoints then return null. */
const withoutEmpty = (fields: object): Fields =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => !sameData(value, []) && !sameData(value, {})))

/** Returns undefined if the copy is current. */
export function nodeUpdate(wanted: NodeCopy, existing: ConsulNode | undefined): NodeUpdate | undefined {
  const { Node, Address, TaggedAddresses, Meta } = wanted.node
  const present = existing?.content ?? { node: undefined, services: [], checks: [] }
  const presentServices = new Map(present.services.map(service => [service.ID, service]))
  const presentChecks = new Map(present.checks.map(check => [check.CheckID, check]))
  const checksOf = grouped(wanted.checks, ({ ServiceID }) => ServiceID)
  const checkOperation = (Verb: string, check: CheckCopy): Fields => ({
    Check: { Verb, Check: withoutEmpty({ ...check, Node }) },
  })
  const serviceOperation = (Verb: string, service: ServiceCopy): Fields => ({
    Service: { Verb, Node, Service: withoutEmpty(service) },
  })
  const changedChecks = (serviceId: string): Change =>
    (checksOf.get(serviceId) ?? [])
      // Consul ignores a write that changes only the type, and the transactions of 1.10 drop the type.
      .filter(check => !sameData(check, { ...presentChecks.get(check.CheckID), Type: check.Type }))
      // If the checks need several transactions, the first one has those that fail.
      .sort((a, b) => Number(a.Status === 'passing') - Number(b.Status === 'passing'))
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
      registrations.push({
        Node,
        Address,
        TaggedAddresses,
        NodeMeta: Meta,
        SkipNodeUpdate: true,
        Service: withoutEmpty(service),
      })
  }
  // After the new checks, so that an instance is never without one.
  changes.push(...goneChecks.map(check => [checkOperation('delete', check)]))

  const nodeChecks = changedChecks('')
  const others = changes.filter(change => change.length > 0)
  // A recent Consul ignores a write that changes only the case of the name.
  const isSameNode = sameData({ ...present.node, Node }, wanted.node)
  if (nodeChecks.length + others.length + registrations.length === 0 && isSameNode) return undefined
  const guard = { verb: 'cas', node: wanted.node, state: stateOf(present.node) } as const
  return { node: Node, guard, nodeChecks, changes: others, registrations }
}
