import { isIP } from 'node:net'
import type {
  Check,
  CheckData,
  Node,
  NodeContents,
  NodeData,
  Service,
  ServiceData,
  DeniedSyncEntry,
  EntryCauses,
  SyncRequest,
} from '../../catalog/index.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { nodeNameError } from '../../model/catalog/name-limits.js'
import { MessageReader } from '../rpc/index.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import type { FieldTable } from '../../model/catalog/field-table.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'
import { serviceOptionsError } from '../../model/catalog/service-options.js'
import { readCause } from '../read-cause.js'

/*
 * Parsers for the anti-entropy RPCs, with which a client agent reads its node's catalog entries and writes changes.
 */

export const syncMethods = { read: 'sync/read', write: 'sync/write' } as const

/** Maximum entries per RPC; well above what a large agent has. */
const maxEntries = 100_000

/**
 * Parses the changes sent by another agent.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readChanges(body: unknown): SyncRequest {
  const changes = new MessageReader(body, 'changes of a node')
  const put = changes.object('put')
  const remove = changes.object('remove')
  const { node, skipNodeUpdate } = body as { readonly node: unknown; readonly skipNodeUpdate?: unknown }
  return {
    node: readNode(node),
    skipNodeUpdate: skipNodeUpdate === true,
    put: {
      services: put.list('services', maxEntries, readService),
      checks: put.list('checks', maxEntries, readCheck),
    },
    remove: { services: remove.list('services', maxEntries, text), checks: remove.list('checks', maxEntries, text) },
  }
}

/** The causes of a sync's entries, by kind and ID. */
export function encodeCauses({ put, remove }: SyncRequest, causeOf: EntryCauses): object {
  const encode = (kind: 'service' | 'check', written: readonly { id: string }[], removed: readonly string[]) =>
    Object.fromEntries([...written.map(({ id }) => id), ...removed].map(id => [id, causeOf(kind, id)]))
  const service = encode('service', put.services, remove.services)
  return { causes: { service, check: encode('check', put.checks, remove.checks) } }
}

export const readCauses =
  (body: unknown): EntryCauses =>
  (kind, id) =>
    readCause(fieldsOf(fieldsOf(fieldsOf(body).causes)[kind])[id])

/**
 * Parses the response to `sync/read`. `node` is null if there is no such node, and `leftOut` means that ACLs hid some
 * entries. The entries are not validated again, since they come from the store of a server in the same cluster.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readRemoteNode(body: unknown): NodeContents {
  const response = new MessageReader(body, 'the entries of a node')
  const { node, leftOut } = body as { readonly node?: Node | null; readonly leftOut?: unknown }
  return {
    node: node ?? undefined,
    services: response.list('services', 1_000_000, item => item as Service),
    checks: response.list('checks', 1_000_000, item => item as Check),
    ...(leftOut === true && { leftOut }),
  }
}

/**
 * Parses the rejected entries in a `sync/write` response.
 * @throws MusterError CLUSTER_MESSAGE
 */
export const readSyncRejections = (body: unknown): readonly DeniedSyncEntry[] =>
  new MessageReader(body, 'a sync result').list('refused', maxEntries, item => item as DeniedSyncEntry)

function readNode(value: unknown): NodeData {
  // Drop `origin`: it marks nodes that were copied from a mirrored Consul cluster, and no agent may set it.
  const { origin: _origin, ...node } = readRecord(nodeFields, value, 'a node', ['node', 'id', 'address'])
  const { address } = node
  const error = isIP(address) === 0 ? `${JSON.stringify(address)} is not an IP address` : nodeNameError(node.node)
  if (error !== undefined) throw invalid(`a node: ${error}`)
  return node
}

function readService(value: unknown): ServiceData {
  const service = readRecord(serviceFields, value, 'a service', ['node', 'kind'])
  const error = serviceOptionsError(service, service.port, service.socketPath)
  if (error !== undefined) throw invalid(`a service: ${error}`)
  return { ...service, tags: service.tags.slice(0, maxEntries) }
}

const readCheck = (value: unknown): CheckData => readRecord(checkFields, value, 'a check', ['node', 'status', 'type'])

/** Parses a catalog record and checks the types of its fields. Those in `printableFields` must also be short. */
function readRecord<Data extends object>(
  table: FieldTable<Data>,
  value: unknown,
  what: string,
  printableFields: readonly (keyof Data & string)[],
): Data {
  const message = new MessageReader(value, what)
  for (const name of printableFields) message.text(name)
  const field = table.findInvalid(fieldsOf(value))
  if (field !== undefined) throw invalid(`${what} has no valid '${field}'`)
  return table.read(fieldsOf(value))
}

const invalid = (message: string): MusterError => new MusterError('CLUSTER_MESSAGE', message, { status: 400 })

/**
 * Accepts a string of any length; the body limit bounds it.
 * @throws MusterError CLUSTER_MESSAGE
 */
function text(value: unknown): string {
  if (typeof value === 'string') return value
  throw invalid('expected a string')
}
