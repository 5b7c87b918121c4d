import type { RegisterCheck, RegisterRequest, RegisterService } from '../../catalog/index.js'
import { apiKeys, type KeyValue } from '../../checks/schema/index.js'
import { parseDuration } from '../../lib/time/duration.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import {
  anything,
  boolean,
  decodeBody,
  integer,
  list,
  map,
  object,
  string,
  type Decoded,
  type Reader,
} from './decode.js'
import { decodeFailed, invalidDuration } from './json-body.js'
import { jsonExcess } from './json-limits.js'
import { tryParseObject } from '../../lib/data/plain-data.js'
import { localityFromJson } from '../../catalog/model/locality.js'
import { serviceOptionsFromJson } from '../../catalog/model/service-options.js'

/** A duration as a string or in nanoseconds; Go clients send both. */
const duration: Reader<string | number> = (value, where) => {
  if (typeof value === 'string') {
    if (value !== '' && parseDuration(value) === undefined) throw invalidDuration(value)
    return value
  }
  if (typeof value === 'number' && Number.isFinite(value)) return value
  throw decodeFailed(`${where}: expected a duration`)
}

const address = object({ Address: string, Port: integer })

/** Accepted and ignored, like the fields that follow them below, so that clients can send back what they read. */
export const readOnlyFields = { Origin: string, CreateIndex: integer, ModifyIndex: integer }

export const locality = object({ Region: string, Zone: string })

/** An empty peer name means a local entry. */
export const peerName: Reader<string> = (value, where) => {
  if (string(value, where) === '') return ''
  throw decodeFailed(`${where}: muster has no cluster peering`, 'leave PeerName empty')
}

export const service = object({
  Kind: string,
  ID: string,
  Service: string,
  Tags: list(string),
  Address: string,
  TaggedAddresses: map(address),
  Meta: map(string),
  Port: integer,
  Ports: list(object({ Name: string, Port: integer, Default: boolean })),
  Priority: integer,
  Locality: locality,
  PeerName: peerName,
  SocketPath: string,
  Weights: object({ Passing: integer, Warning: integer }),
  EnableTagOverride: boolean,
  Namespace: string,
  // Service mesh fields have no effect. They are stored so that tools read back what they sent.
  Proxy: map(anything),
  Connect: map(anything),
  ...readOnlyFields,
  Datacenter: string,
  ContentHash: string,
  OriginAccessor: string,
  TagsFromChecks: anything,
})

const readers: Readonly<Record<KeyValue, Reader<unknown>>> = {
  text: string,
  flag: boolean,
  count: integer,
  duration,
  texts: list(string),
  textMap: map(string),
  textsMap: map(list(string)),
  list: list(anything),
  free: map(anything),
  object: map(anything),
}

const definition = object({
  ...Object.fromEntries(
    apiKeys.filter(key => key.inCatalog).map(({ spellings: [name], value }) => [name, readers[value]]),
  ),
  SessionName: string,
  IntervalDuration: duration,
  TimeoutDuration: duration,
  DeregisterCriticalServiceAfterDuration: duration,
})

export const check = object({
  Node: string,
  CheckID: string,
  Name: string,
  Status: string,
  Notes: string,
  Output: string,
  ServiceID: string,
  ServiceName: string,
  ServiceTags: list(string),
  Type: string,
  Interval: string,
  Timeout: string,
  ExposedPort: integer,
  PeerName: peerName,
  Namespace: string,
  Definition: definition,
  ...readOnlyFields,
  StatusSince: string,
  Expect: anything,
})

const registration = object({
  Datacenter: string,
  ID: string,
  Node: string,
  Address: string,
  TaggedAddresses: map(string),
  NodeMeta: map(string),
  // The name of `NodeMeta` in a read.
  Meta: map(string),
  Locality: locality,
  PeerName: peerName,
  SkipNodeUpdate: boolean,
  Service: service,
  Check: check,
  Checks: list(check),
  Token: string,
  WriteRequest: object({ Token: string }),
  ...readOnlyFields,
})

const deregistration = object({
  Datacenter: string,
  Node: string,
  Address: string,
  ServiceID: string,
  CheckID: string,
  PeerName: peerName,
  Namespace: string,
  Token: string,
  WriteRequest: object({ Token: string }),
})

/**
 * Parses the body of `PUT /v1/catalog/register`.
 * @throws MusterError 400
 */
export function readRegistration(body: Buffer): RegisterRequest {
  const given = decodeBody(body, registration)
  const checks = [...(given.Check === undefined ? [] : [given.Check]), ...(given.Checks ?? [])].map(registerCheck)
  return {
    node: given.Node ?? '',
    id: given.ID ?? '',
    address: given.Address ?? '',
    taggedAddresses: given.TaggedAddresses ?? null,
    meta: given.NodeMeta ?? given.Meta ?? null,
    ...localityFromJson(given.Locality),
    skipNodeUpdate: given.SkipNodeUpdate ?? false,
    checks,
    ...(given.Service !== undefined && { service: registerService(given.Service) }),
  }
}

/** Returns the datacenter in a register or deregister body, or ''. Never throws; the body's parser reports errors. */
export function namedDatacenter(body: Buffer): string {
  const source = body.toString()
  if (!/"datacenter"/i.test(source) || jsonExcess(body) !== undefined) return ''
  const fields = Object.entries(tryParseObject(source) ?? {}).find(([name]) => name.toLowerCase() === 'datacenter')
  return typeof fields?.[1] === 'string' ? fields[1] : ''
}

/**
 * Parses the body of `PUT /v1/catalog/deregister`.
 * @throws MusterError 400
 */
export function readDeregistration(body: Buffer): {
  readonly node: string
  readonly serviceId: string
  readonly checkId: string
} {
  const given = decodeBody(body, deregistration)
  return { node: given.Node ?? '', serviceId: given.ServiceID ?? '', checkId: given.CheckID ?? '' }
}

type ServiceBody = typeof service extends Reader<infer Body> ? Body : never
type CheckBody = typeof check extends Reader<infer Body> ? Body : never
type AddressBody = Decoded<{ Address: Reader<string>; Port: Reader<number> }>

/** Converts a decoded service to the catalog's form. */
export function registerService(given: ServiceBody): RegisterService {
  const { Weights: weights, TaggedAddresses: tagged, Proxy: proxy, Connect: connect } = given
  const mesh = { ...(hasContent(proxy) && { proxy }), ...(hasContent(connect) && { connect }) }
  return {
    kind: given.Kind ?? '',
    id: given.ID ?? '',
    name: given.Service ?? '',
    tags: given.Tags ?? [],
    address: given.Address ?? '',
    taggedAddresses:
      tagged === undefined
        ? null
        : Object.fromEntries(
            Object.entries(tagged).map(([name, one]: [string, AddressBody]) => [
              name,
              { address: one.Address ?? '', port: one.Port ?? 0 },
            ]),
          ),
    meta: given.Meta ?? null,
    port: given.Port ?? 0,
    socketPath: given.SocketPath ?? '',
    enableTagOverride: given.EnableTagOverride ?? false,
    ...serviceOptionsFromJson(given),
    ...(hasContent(mesh) && { mesh }),
    ...(weights !== undefined && { weights: { passing: weights.Passing ?? 0, warning: weights.Warning ?? 0 } }),
  }
}

/** Ignores the empty objects that every response contains and clients send back. */
const hasContent = (object: object | undefined): boolean => object !== undefined && Object.keys(object).length > 0

/** Converts a decoded check to the catalog's form. */
export const registerCheck = (given: CheckBody): RegisterCheck => ({
  node: given.Node ?? '',
  id: given.CheckID ?? '',
  name: given.Name ?? '',
  status: given.Status ?? '',
  notes: given.Notes ?? '',
  output: given.Output ?? '',
  serviceId: given.ServiceID ?? '',
  type: given.Type ?? '',
  definition: { ...given.Definition },
  ...(isNonEmpty(given.Interval) && { interval: given.Interval }),
  ...(isNonEmpty(given.Timeout) && { timeout: given.Timeout }),
})
