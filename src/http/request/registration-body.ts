import type { RegisterCheck, RegisterRequest, RegisterService } from '../../catalog/index.js'
import { apiKeys, type CheckKeyType } from '../../checks/schema/index.js'
import { parseDuration } from '../../lib/time/duration.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { decodeBody, struct, openStruct } from './decode.js'
import { decodeFailed, invalidDuration } from './json-body.js'
import { jsonExcess } from './json-limits.js'
import { isZeroValue, tryParseObject } from '../../lib/data/plain-data.js'
import { anything, boolean, integer, list, map, string, type Decoded, type Decoder } from '../../lib/json/decoders.js'
import { DecodeError } from '../../lib/json/decode-error.js'
import { checkFields, storedCheckFields } from '../../model/catalog/check-fields.js'
import { localityDescription } from '../../model/catalog/locality.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { servicePortError } from '../../model/catalog/ports.js'
import { serviceFields, serviceWithDefaults } from '../../model/catalog/service-fields.js'
import { readerOf, readersOf } from './field-readers.js'

/** A duration as a string or in nanoseconds; Go clients send both. */
const duration: Decoder<string | number> = value => {
  if (typeof value === 'string') {
    if (value !== '' && parseDuration(value) === undefined) throw invalidDuration(value)
    return value
  }
  if (typeof value === 'number' && Number.isFinite(value)) return value
  throw new DecodeError(': expected a duration')
}

/** Accepted and ignored, like the fields that follow them below, so that clients can send back what they read. */
export const readOnlyFields = { Origin: string, CreateIndex: integer, ModifyIndex: integer }

export const locality = readerOf(localityDescription.shape)

/** An empty peer name means a local entry. */
export const peerName: Decoder<string> = value => {
  if (string(value) === '') return ''
  throw new DecodeError(': muster has no cluster peering', 'leave PeerName empty')
}

export const service = struct({
  ...readersOf(serviceFields),
  PeerName: peerName,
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

const readers: Readonly<Record<CheckKeyType, Decoder<unknown>>> = {
  text: string,
  target: string,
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

const noExpectation: Decoder<undefined> = value => {
  if (!isZeroValue(value)) throw decodeFailed('json: unknown field "Expect"', 'declare the node in a file to use it')
  return undefined
}

const notAdvisory: Decoder<undefined> = value => {
  if (!isZeroValue(value))
    throw decodeFailed('a check in the catalog cannot be advisory', 'register it with PUT /v1/agent/check/register')
  return undefined
}

/** Consul ignores unknown fields here. The exceptions are `Expect` and `Advisory`, which change the result. */
const definition = openStruct({
  ...Object.fromEntries(
    apiKeys.filter(key => key.inCatalog).map(({ spellings: [name], value }) => [name, readers[value]]),
  ),
  SessionName: string,
  Expect: noExpectation,
  Advisory: notAdvisory,
  IntervalDuration: duration,
  TimeoutDuration: duration,
  DeregisterCriticalServiceAfterDuration: duration,
})

export const check = struct({
  ...readersOf(storedCheckFields),
  ExposedPort: integer,
  PeerName: peerName,
  Namespace: string,
  Definition: definition,
  ...readOnlyFields,
  StatusSince: string,
  Expect: anything,
  Advisory: notAdvisory,
})

const registration = struct({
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
  WriteRequest: struct({ Token: string }),
  ...readOnlyFields,
})

const deregistration = struct({
  Datacenter: string,
  Node: string,
  Address: string,
  ServiceID: string,
  CheckID: string,
  PeerName: peerName,
  Namespace: string,
  Token: string,
  WriteRequest: struct({ Token: string }),
})

/**
 * Parses the body of `PUT /v1/catalog/register`.
 * @throws MusterError 400
 */
export function readRegistration(body: Buffer): RegisterRequest {
  const input = decodeBody(body, registration)
  const checks = [...(input.Check === undefined ? [] : [input.Check]), ...(input.Checks ?? [])].map(registerCheck)
  const registered = input.Service && registerService(input.Service)
  const badPort = servicePortError(registered?.port, registered?.taggedAddresses)
  if (badPort !== undefined) throw decodeFailed(badPort)
  return {
    ...nodeFields.fromApi({ ...input, Meta: input.NodeMeta ?? input.Meta }),
    skipNodeUpdate: input.SkipNodeUpdate ?? false,
    checks,
    ...(registered !== undefined && { service: registered }),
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
  const input = decodeBody(body, deregistration)
  return { node: input.Node ?? '', serviceId: input.ServiceID ?? '', checkId: input.CheckID ?? '' }
}

type ServiceBody = Decoded<typeof service>
type CheckBody = Decoded<typeof check>

/** Converts a decoded service to the catalog's form. */
export function registerService(input: ServiceBody): RegisterService {
  const { Proxy: proxy, Connect: connect } = input
  const mesh = { ...(hasContent(proxy) && { proxy }), ...(hasContent(connect) && { connect }) }
  return serviceWithDefaults({ ...serviceFields.fromApi(input), ...(hasContent(mesh) && { mesh }) })
}

/** Ignores the empty objects that every response contains and clients send back. */
const hasContent = (object: object | undefined): boolean => object !== undefined && Object.keys(object).length > 0

/** Converts a decoded check to the catalog's form. */
export function registerCheck(input: CheckBody): RegisterCheck {
  const { interval, timeout, ...check } = checkFields.fromApi(input)
  return { ...check, ...(isNonEmpty(interval) && { interval }), ...(isNonEmpty(timeout) && { timeout }) }
}
