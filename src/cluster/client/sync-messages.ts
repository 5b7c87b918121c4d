import { isIP } from 'node:net'
import type {
  Check,
  Node,
  NodeData,
  Service,
  ServiceData,
  DeniedSyncEntry,
  EntryCauses,
  SyncRequest,
} from '../../catalog/index.js'
import { fieldsOf, isObject } from '../../lib/data/plain-data.js'
import {
  anything,
  boolean,
  decodeMember,
  ifValid,
  object,
  renamed,
  string,
  type Decoder,
} from '../../lib/json/decoders.js'
import { DecodeError, Mismatch } from '../../lib/json/decode-error.js'
import { nodeNameError } from '../../model/catalog/name-limits.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import type { FieldTable } from '../../model/catalog/field-table.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'
import { serviceOptionsError } from '../../model/catalog/service-options.js'
import { readCause } from '../read-cause.js'
import { items, RpcMethod, text } from '../rpc/index.js'

/*
 * The anti-entropy RPCs, with which a client agent reads its node's catalog entries and writes changes.
 */

/** Maximum entries per RPC; well above what a large agent has. */
const maxEntries = 100_000

const maxEntriesOfNode = 1_000_000

/** A catalog record, whose fields have the types of the table. Those in `textFields` must also be short. */
const record =
  <Data extends object>(table: FieldTable<Data>, textFields: readonly (keyof Data & string)[]): Decoder<Data> =>
  value => {
    if (!isObject(value)) throw new Mismatch('an object', value)
    for (const name of textFields) decodeMember(text, value[name], name)
    const field = table.findInvalid(value)
    if (field !== undefined) throw new DecodeError(` has no valid '${field}'`)
    return table.read(value)
  }

const nodeRecord = record(nodeFields, ['node', 'id', 'address'])
const serviceRecord = record(serviceFields, ['node', 'kind'])
const checkRecord = record(checkFields, ['node', 'status', 'type'])

function nodeData(value: unknown): NodeData {
  // Drop `origin`: it marks nodes that were copied from a mirrored Consul cluster, and no agent may set it.
  const { origin: _origin, ...node } = nodeRecord(value)
  const { address } = node
  const error = isIP(address) === 0 ? `${JSON.stringify(address)} is not an IP address` : nodeNameError(node.node)
  if (error !== undefined) throw new DecodeError(`: ${error}`)
  return node
}

function serviceData(value: unknown): ServiceData {
  const service = serviceRecord(value)
  const error = serviceOptionsError(service, service.port, service.socketPath)
  if (error !== undefined) throw new DecodeError(`: ${error}`)
  return { ...service, tags: service.tags.slice(0, maxEntries) }
}

const changes = object({
  node: nodeData,
  skipNodeUpdate: ifValid(boolean),
  put: object({ services: items(serviceData, maxEntries), checks: items(checkRecord, maxEntries) }),
  remove: object({ services: items(string, maxEntries), checks: items(string, maxEntries) }),
  /** See {@link readCauses}. */
  causes: anything,
})

/** The entries are not validated again, since they come from the store of a server in the same cluster. */
const nodeContents = object({
  /** Null if there is no such node. */
  node: (value: unknown) => (value ?? null) as Node | null,
  services: items(item => item as Service, maxEntriesOfNode),
  checks: items(item => item as Check, maxEntriesOfNode),
  /** Whether ACLs hid some entries. */
  leftOut: ifValid(boolean),
})

const syncResult = object({
  denials: renamed(
    'refused',
    items(item => item as DeniedSyncEntry, maxEntries),
  ),
})

export const syncMethods = {
  read: new RpcMethod('sync/read', object({ node: text }), nodeContents),
  write: new RpcMethod('sync/write', changes, syncResult),
}

/** The causes of a sync's entries, by kind and ID. */
export function encodeCauses({ put, remove }: SyncRequest, causeOf: EntryCauses): object {
  const encode = (kind: 'service' | 'check', written: readonly { id: string }[], removed: readonly string[]) =>
    Object.fromEntries([...written.map(({ id }) => id), ...removed].map(id => [id, causeOf(kind, id)]))
  const service = encode('service', put.services, remove.services)
  return { causes: { service, check: encode('check', put.checks, remove.checks) } }
}

export const readCauses =
  (causes: unknown): EntryCauses =>
  (kind, id) =>
    readCause(fieldsOf(fieldsOf(causes)[kind])[id])
