import { checkFields } from '../model/catalog/check-fields.js'
import type { NodeEntry } from '../model/catalog/node-entry.js'
import { serviceFields } from '../model/catalog/service-fields.js'
import { withMaps } from '../model/catalog/with-maps.js'
import type { CatalogReads, PlannedWrite } from './api.js'
import { decodeCheck, decodeNode, decodeService } from './entry-codec.js'
import { checkKey, checksRange, nodeKey, serviceKey, servicesRange } from './keys.js'
import { nodeNamed } from './named-node.js'
import type { CheckData, NodeData, ServiceData } from './types.js'

/** An entry that a write changes. `service` is the name of its service, or '' if it belongs to the node. */
export interface ChangedEntry extends NodeEntry {
  readonly service: string
}

/** Returns the entries of a node that these writes would change. */
export const changedEntries = (
  state: CatalogReads,
  node: string,
  writes: readonly PlannedWrite[],
): readonly ChangedEntry[] => [
  ...deletedEntries(state, node, writes),
  ...writes.flatMap(write => (write.kind === 'put' ? writtenEntries(state, node, write) : [])),
]

function deletedEntries(state: CatalogReads, node: string, writes: readonly PlannedWrite[]): readonly ChangedEntry[] {
  const deleted = new Set(
    writes.filter(write => write.kind !== 'put').flatMap(write => (write.kind === 'delete' ? write.key : write.keys)),
  )
  if (deleted.size === 0) return []
  const services = state.services.ofNode(node).filter(({ id }) => deleted.has(serviceKey(node, id)))
  const checks = state.checks.ofNode(node).filter(({ id }) => deleted.has(checkKey(node, id)))
  const settings = deleted.has(nodeKey(node)) ? changedSettings(nodeNamed(state, node), undefined) : []
  return [...services.map(serviceEntry), ...checks.map(checkEntry), ...settings]
}

function writtenEntries(
  state: CatalogReads,
  node: string,
  { key, value }: { readonly key: string; readonly value: Uint8Array },
): readonly ChangedEntry[] {
  const stored = { key, value, created: state.revision, modified: state.revision }
  if (key.startsWith(servicesRange(node).from)) {
    const after = decodeService(stored)
    const before = state.services.get(node, after.id)
    return before !== undefined && isSameService(before, after) ? [] : [serviceEntry(before ?? after)]
  }
  if (key.startsWith(checksRange(node).from)) {
    const after = decodeCheck(stored)
    const before = state.checks.get(node, after.id)
    return before !== undefined && isSameCheck(before, after) ? [] : [checkEntry(before ?? after)]
  }
  if (key !== nodeKey(node)) return []
  const after = decodeNode(stored)
  const before = nodeNamed(state, node)
  // A service without an address of its own has that of its node.
  const moved = before?.address === after.address ? [] : state.services.ofNode(node).filter(one => one.address === '')
  return [...moved.map(serviceEntry), ...changedSettings(before, after)]
}

const isSameService = (before: ServiceData, after: ServiceData): boolean =>
  serviceFields.equal(withMaps(before), withMaps(after), before.enableTagOverride ? ['mesh', 'tags'] : ['mesh'])

/** The other fields of an agent's check only describe it, and a client cannot read all of them. */
const isSameCheck = (before: CheckData, after: CheckData): boolean =>
  checkFields.equal(before, after, ['since', 'output', 'definition', 'interval', 'timeout'])

function changedSettings(before: NodeData | undefined, after: NodeData | undefined): readonly ChangedEntry[] {
  const next = settingsOf(after)
  return [...settingsOf(before)]
    .filter(([key, value]) => next.get(key) !== value)
    .map(([key]) => ({ kind: 'setting', id: key, service: '' }))
}

/** Returns the values of a node by the config keys that set them. */
function settingsOf(node: NodeData | undefined): ReadonlyMap<string, string> {
  const below = (section: string, values: Readonly<Record<string, string>>) =>
    Object.entries(values).map(([key, value]) => [`${section}.${key}`, value] as const)
  return new Map([
    ...below('node_meta', { ...node?.meta }),
    ...below('tagged_addresses', { ...node?.taggedAddresses }),
    ...below('locality', { ...node?.locality }),
  ])
}

function serviceEntry({ id, name }: { readonly id: string; readonly name: string }): ChangedEntry {
  return { kind: 'service', id, service: name }
}

function checkEntry({ id, serviceName }: { readonly id: string; readonly serviceName: string }): ChangedEntry {
  return { kind: 'check', id, service: serviceName }
}
