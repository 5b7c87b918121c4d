import { isIP } from 'node:net'
import type {
  Check,
  CheckData,
  Node,
  NodeContents,
  NodeData,
  Service,
  ServiceData,
  SyncRefusal,
  SyncRequest,
} from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { nodeNameError } from '../../catalog/model/name-limits.js'
import { MessageReader } from '../rpc/index.js'
import { localityField } from '../../catalog/model/locality.js'
import { serviceOptions, serviceOptionsError } from '../../catalog/model/service-options.js'

export const syncMethods = { read: 'sync/read', write: 'sync/write' } as const

/** Maximum entries per RPC; well above what a large agent has. */
const maxEntries = 100_000

/**
 * Parses the changes sent by another agent. Maps and lists are only checked for their type.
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

/**
 * Parses the response to `sync/read`; `node` is null if the catalog has no such node. The entries are not validated
 * again, since they come from the store of a server in the same cluster.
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
export const readSyncRejections = (body: unknown): readonly SyncRefusal[] =>
  new MessageReader(body, 'a sync result').list('refused', maxEntries, item => item as SyncRefusal)

function readNode(value: unknown): NodeData {
  const shape = new MessageReader(value, 'a node')
  const { taggedAddresses, meta, locality } = value as NodeData
  assertMaps({ taggedAddresses, meta })
  const [name, address] = [shape.text('node'), shape.text('address')]
  const fault = isIP(address) === 0 ? `${JSON.stringify(address)} is not an IP address` : nodeNameError(name)
  if (fault !== undefined) throw new MusterError('CLUSTER_MESSAGE', `a node: ${fault}`, { status: 400 })
  return { node: name, id: shape.text('id'), address, taggedAddresses, meta, ...localityField(locality) }
}

function readService(value: unknown): ServiceData {
  const service = value as ServiceData
  const shape = new MessageReader(value, 'a service')
  const weights = shape.object('weights')
  assertMaps({
    taggedAddresses: service.taggedAddresses,
    meta: service.meta,
    ...(service.mesh !== undefined && { mesh: service.mesh }),
  })
  const options = serviceOptions(service)
  const invalid = serviceOptionsError(options, shape.number('port'), text(service.socketPath))
  if (invalid !== undefined) throw new MusterError('CLUSTER_MESSAGE', `a service: ${invalid}`, { status: 400 })
  return {
    node: shape.text('node'),
    id: text(service.id),
    name: text(service.name),
    kind: shape.text('kind'),
    tags: shape.list('tags', maxEntries, text),
    address: text(service.address),
    taggedAddresses: service.taggedAddresses,
    meta: service.meta,
    port: shape.number('port'),
    socketPath: text(service.socketPath),
    weights: { passing: weights.number('passing'), warning: weights.number('warning') },
    enableTagOverride: shape.flag('enableTagOverride'),
    ...options,
    ...(service.mesh !== undefined && { mesh: service.mesh }),
  }
}

function readCheck(value: unknown): CheckData {
  const check = value as CheckData
  const shape = new MessageReader(value, 'a check')
  assertMaps({ definition: check.definition })
  return {
    node: shape.text('node'),
    id: text(check.id),
    name: text(check.name),
    status: shape.text('status'),
    notes: text(check.notes),
    output: text(check.output),
    serviceId: text(check.serviceId),
    type: shape.text('type'),
    definition: check.definition,
    ...(check.interval !== undefined && { interval: text(check.interval) }),
    ...(check.timeout !== undefined && { timeout: text(check.timeout) }),
    ...(check.since !== undefined && { since: shape.number('since') }),
  }
}

function assertMaps(maps: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(maps)) {
    if (typeof value !== 'object' || Array.isArray(value))
      throw new MusterError('CLUSTER_MESSAGE', `'${name}' is no object`, { status: 400 })
  }
}

/**
 * Accepts a string of any length; the body limit bounds it.
 * @throws MusterError CLUSTER_MESSAGE
 */
function text(value: unknown): string {
  if (typeof value === 'string') return value
  throw new MusterError('CLUSTER_MESSAGE', 'expected a string', { status: 400 })
}
