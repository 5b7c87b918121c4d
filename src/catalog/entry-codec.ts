import { picked } from '../lib/data/picked.js'
import { isObject, type Fields } from '../lib/data/plain-data.js'
import { revision, type Entry } from '../store/index.js'
import { bytes, list, number, parse, text, stringMap } from './fields.js'
import type { Check, CheckData, Instance, MeshData, Node, NodeData, Revisions, Service, ServiceData } from './types.js'
import { localityField } from './model/locality.js'
import { serviceOptions } from './model/service-options.js'

/** A check with the name and tags that its service had when the check was written. */
export type StoredCheck = CheckData & Pick<Check, 'serviceName' | 'serviceTags'>

const nodeFields = ['node', 'id', 'address', 'taggedAddresses', 'meta', 'locality', 'origin'] as const

export const encodeNode = (data: NodeData): Uint8Array => bytes(picked(data, nodeFields))

/*
 * There can be thousands of services and checks, and half of their fields are usually empty. Those are omitted, since a
 * missing field decodes as empty. That leaves less to write, replicate through Raft and parse on every server.
 */

export const encodeService = (data: ServiceData): Uint8Array =>
  bytes({
    node: data.node,
    id: data.id,
    name: data.name,
    kind: unlessEmpty(data.kind),
    tags: unlessEmpty(data.tags),
    address: unlessEmpty(data.address),
    taggedAddresses: data.taggedAddresses ?? undefined,
    meta: data.meta,
    port: data.port,
    socketPath: unlessEmpty(data.socketPath),
    weights: data.weights.passing === 1 && data.weights.warning === 1 ? undefined : data.weights,
    enableTagOverride: data.enableTagOverride || undefined,
    mesh: data.mesh,
    ports: data.ports,
    locality: data.locality,
    priority: data.priority,
  } satisfies Record<keyof ServiceData, unknown>)

export const encodeCheck = (data: StoredCheck): Uint8Array =>
  bytes({
    node: data.node,
    id: data.id,
    name: data.name,
    status: data.status,
    notes: unlessEmpty(data.notes),
    output: unlessEmpty(data.output),
    serviceId: unlessEmpty(data.serviceId),
    serviceName: unlessEmpty(data.serviceName),
    serviceTags: unlessEmpty(data.serviceTags),
    type: unlessEmpty(data.type),
    definition: data.definition,
    interval: data.interval,
    timeout: data.timeout,
    since: data.since,
  } satisfies Record<keyof StoredCheck, unknown>)

const unlessEmpty = (value: string | readonly string[]): unknown => (value.length === 0 ? undefined : value)

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeNode = (entry: Entry): Node => nodeOf(parse(entry), entry)

function nodeOf(fields: Fields, { created, modified }: Revisions): Node {
  return {
    node: text(fields.node),
    id: text(fields.id),
    address: text(fields.address),
    taggedAddresses: stringMap(fields.taggedAddresses),
    meta: stringMap(fields.meta),
    ...localityField(fields.locality),
    ...(typeof fields.origin === 'string' && { origin: fields.origin }),
    created,
    modified,
  }
}

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeService = (entry: Entry): Service => serviceOf(parse(entry), entry)

function serviceOf(fields: Fields, { created, modified }: Revisions): Service {
  return {
    node: text(fields.node),
    id: text(fields.id),
    name: text(fields.name),
    kind: text(fields.kind),
    tags: list(fields.tags),
    address: text(fields.address),
    taggedAddresses: addresses(fields.taggedAddresses),
    meta: stringMap(fields.meta),
    port: number(fields.port, 0),
    socketPath: text(fields.socketPath),
    weights: weights(fields.weights),
    enableTagOverride: fields.enableTagOverride === true,
    created,
    modified,
    ...serviceOptions(fields),
    ...(isObject(fields.mesh) && { mesh: mesh(fields.mesh) }),
  }
}

/** @throws MusterError CATALOG_UNREADABLE */
export const decodeCheck = (entry: Entry): Check => checkOf(parse(entry), entry)

function checkOf(fields: Fields, { created, modified }: Revisions): Check {
  return {
    node: text(fields.node),
    id: text(fields.id),
    name: text(fields.name),
    status: text(fields.status),
    notes: text(fields.notes),
    output: text(fields.output),
    serviceId: text(fields.serviceId),
    serviceName: text(fields.serviceName),
    serviceTags: list(fields.serviceTags),
    type: text(fields.type),
    definition: isObject(fields.definition) ? fields.definition : {},
    created,
    modified,
    ...(fields.interval !== undefined && { interval: text(fields.interval) }),
    ...(fields.timeout !== undefined && { timeout: text(fields.timeout) }),
    ...(typeof fields.since === 'number' && { since: fields.since }),
  }
}

/** Decodes instances from another datacenter, with its revisions. Ignores unknown fields. */
export function readInstances(value: unknown): readonly Instance[] {
  if (!Array.isArray(value)) return []
  return value.filter(isObject).map(({ node, service, checks }) => ({
    node: nodeOf(...fieldsWithRevisions(node)),
    service: serviceOf(...fieldsWithRevisions(service)),
    checks: Array.isArray(checks) ? checks.map(check => checkOf(...fieldsWithRevisions(check))) : [],
  }))
}

function fieldsWithRevisions(value: unknown): [Fields, Revisions] {
  const fields = isObject(value) ? value : {}
  return [fields, { created: revision(number(fields.created, 1)), modified: revision(number(fields.modified, 1)) }]
}

const defaultWeights: Service['weights'] = { passing: 1, warning: 1 }

const weights = (value: unknown): Service['weights'] =>
  isObject(value) ? { passing: number(value.passing, 1), warning: number(value.warning, 1) } : defaultWeights

const mesh = ({ proxy, connect }: Fields): MeshData => ({
  ...(isObject(proxy) && { proxy }),
  ...(isObject(connect) && { connect }),
})

function addresses(value: unknown): Service['taggedAddresses'] {
  if (!isObject(value)) return null
  return Object.fromEntries(
    Object.entries(value).map(([network, item]) => {
      const { address, port } = isObject(item) ? item : {}
      return [network, { address: text(address), port: number(port, 0) }]
    }),
  )
}
