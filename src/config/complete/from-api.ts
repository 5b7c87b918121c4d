import {
  kindNamed,
  kindsOf,
  apiKeys,
  relativeKeyOf,
  validateExpectations,
  type ApiKey,
  type KindName,
} from '../../checks/schema/index.js'
import { MusterError } from '../../lib/errors.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { isCheckStatus } from '../../model/catalog/health.js'
import { metaError } from '../../model/catalog/meta-limits.js'
import { lengthError, maxIdBytes, maxServiceIdBytes } from '../../model/catalog/name-limits.js'
import { durationOf } from '../../lib/time/read-duration.js'
import { anything, boolean, integer, list, map, type Decoder } from '../../lib/json/decoders.js'
import type { WrittenCheck, WrittenService } from '../../generated/types.js'
import type { CheckDefinition, ServiceDefinition } from '../types.js'
import { decodeRegistration, duration, fields, text, type FieldRow } from './api-fields.js'
import { buildCheck, serviceCheckIdentity } from './build-check.js'
import { buildService, isWildcard, serviceId } from './build-service.js'
import { ProblemCollector, type DefinitionLimits } from './problem.js'
import { tagsProblem } from '../../model/catalog/entry-limits.js'
import { servicePortError } from '../../model/catalog/ports.js'
import { serviceOptionsError } from '../../model/catalog/service-options.js'
import { buildTagChecks, possibleTags } from './tag-checks.js'
import { optionFields, serviceFields, type Weights } from '../../model/catalog/service-fields.js'
import type { Shape } from '../../model/catalog/shape.js'

const keyReaders: Readonly<Record<Exclude<ApiKey['value'], 'object'>, Decoder<unknown>>> = {
  text,
  target: value => value === true || text(value),
  flag: boolean,
  count: integer,
  duration,
  texts: list(text),
  textMap: map(text),
  textsMap: map(list(text)),
  list: list(anything),
  free: map(anything),
}

const rowOf = ({ spellings, name, value, fields: inner }: ApiKey): FieldRow => [
  spellings.join(' '),
  name,
  value === 'object' ? fields(inner.map(rowOf)) : keyReaders[value],
]

// The spellings that the HTTP API accepts: case-insensitive CamelCase, and the few snake_case ones that Consul
// supports. The service mesh fields ProxyHTTP and ProxyGRPC are ignored. So is Token, because the request's token
// applies.
const commonCheckRows: readonly FieldRow[] = [
  ['Name', 'name', text],
  ['Status', 'status', text],
  ['Notes', 'notes', text],
  ...apiKeys.map(rowOf),
  ['ProxyHTTP ProxyGRPC', '', anything],
]

/** The body of `PUT /v1/agent/check/register`. Go clients send an empty `CheckID` along with `ID`. */
const checkFields = fields([
  ...commonCheckRows,
  ['ID', 'id', text],
  ['CheckID', 'check_id', text],
  ['ServiceID service_id', 'service_id', text],
  ['Token', '', text],
])

/** A check inside a service body, where the service is implied. */
const innerCheck = fields([...commonCheckRows, ['CheckID', 'id', text], ['ServiceID service_id', '', anything]])

function readerOf(shape: Shape): Decoder<unknown> {
  if (typeof shape === 'string')
    return { string: text, number: integer, boolean, strings: list(text), object: map(anything) }[shape]
  if ('map' in shape) return map(readerOf(shape.map))
  if ('structs' in shape) return list(readerOf({ struct: shape.structs }))
  return fields(Object.entries(shape.struct).map(([key, member]) => [key, key, readerOf(member)]))
}

/** The only fields that Consul also accepts in the spelling of config files. */
const snakeCaseKeys = ['tagged_addresses', 'enable_tag_override']

/** The body of `PUT /v1/agent/service/register`. */
const serviceBodyFields = fields([
  ...serviceFields.apiFields.map(({ configKey: to, api, shape }) => {
    const name = api === 'Service' ? 'Name' : api
    return [snakeCaseKeys.includes(to) ? `${name} ${to}` : name, to, readerOf(shape)] as const
  }),
  ['Token', '', text],
  ['Check', 'check', innerCheck],
  ['Checks', 'checks', list(innerCheck)],
  ['TagsFromChecks tags_from_checks', 'tags_from_checks', map(innerCheck)],
  ['Proxy', 'proxy', map(anything)],
  ['Connect', 'connect', map(anything)],
])

/**
 * Parses the body of `PUT /v1/agent/service/register`. As lenient as Consul, unlike config files, so that existing
 * clients keep working. `Check` comes before `Checks` here; in files it is the reverse.
 * @param token the request's token, which the service and its checks are registered with; '' for none
 * @throws MusterError 400 with Consul's message
 */
export function serviceFromApi(body: unknown, limits: DefinitionLimits, token = ''): ServiceDefinition {
  const decoded = decodeRegistration(body, serviceBodyFields) as Partial<WrittenService>
  if (!isNamed(decoded)) throw invalidDefinition('Missing service name')
  const { name, address, socket_path: socket, port = 0, meta } = decoded
  if (isWildcard(address))
    throw invalidDefinition('Invalid service address', "leave Address out for the node's own address")
  // Mutate the new object: copying it would take longer than everything else here.
  if (decoded.weights !== undefined) decoded.weights = weightsOf(decoded.weights)
  decoded.token = token
  if (decoded.tagged_addresses !== undefined) decoded.tagged_addresses = withAddresses(decoded.tagged_addresses)
  const error = meta && metaError(meta)
  if (error !== undefined) throw invalidDefinition(`Invalid Service Meta: ${error.text}`)
  if (isNonEmpty(socket) && (isNonEmpty(address) || port !== 0))
    throw invalidDefinition('Invalid service: SocketPath cannot be set together with Address or Port')
  const written = checksOf(decoded)
  const invalid =
    tagsProblem(possibleTags(decoded), written.length)
    ?? servicePortError(port, decoded.tagged_addresses)
    ?? serviceOptionsError(optionFields.fromConfig(decoded), port, socket ?? '')
  if (invalid !== undefined) throw invalidDefinition(`Invalid service: ${invalid}`)
  const kinds = written.map(kindOf)
  if (port === 0 && decoded.ports === undefined) written.forEach(rejectTrueTarget)
  for (const { status } of written)
    if (!isStatus(status)) throw invalidDefinition("Status for checks must 'passing', 'warning', 'critical'")
  const identity = { id: serviceId(decoded), name, token }
  assertLength('service name', name, maxServiceIdBytes)
  assertLength('service id', identity.id, maxServiceIdBytes)
  const checks = written.map((check, i) =>
    buildCheck(check, kinds[i] ?? 'ttl', serviceCheckIdentity(check, i, written.length, identity), limits),
  )
  for (const { id } of checks) assertLength('check id', id, maxIdBytes)
  const tagChecks = assertNoErrors('Invalid service', problems => buildTagChecks(decoded, kindOf, limits, problems))
  const built = buildService(decoded, checks, tagChecks)
  const mesh = meshOf(decoded)
  return mesh === undefined ? built : { ...built, mesh }
}

const isNamed = (decoded: Partial<WrittenService>): decoded is WrittenService => isNonEmpty(decoded.name)

const checksOf = ({ check: single, checks = [] }: Partial<WrittenService>): readonly WrittenCheck[] =>
  single === undefined || isEmpty(single) ? checks : [single, ...checks]

/** Returns the service mesh settings to retain, or undefined if they are empty. */
function meshOf({ proxy, connect }: Partial<WrittenService>): ServiceDefinition['mesh'] {
  if (proxy === undefined && connect === undefined) return undefined
  const mesh = { ...(proxy !== undefined && { proxy }), ...(connect !== undefined && { connect }) }
  return isEmpty(mesh) ? undefined : mesh
}

/**
 * Parses the body of `PUT /v1/agent/check/register`. The agent verifies that the service exists.
 * @param token the request's token, which the check is registered with; '' for none
 * @throws MusterError 400 with Consul's message
 */
export function checkFromApi(body: unknown, limits: DefinitionLimits, token = ''): CheckDefinition {
  const { check_id: otherId, ...written } = decodeRegistration(body, checkFields) as WrittenCheck & {
    check_id?: string
  }
  const { id, name, status } = written
  if (!isNonEmpty(name)) throw invalidDefinition('Missing check name')
  if (!isStatus(status)) throw invalidDefinition('Bad check status', 'passing, warning and critical are allowed')
  const kind = kindOf(written)
  if (!isNonEmpty(written.service_id)) rejectTrueTarget(written)
  const identity = {
    id: isNonEmpty(id) ? id : isNonEmpty(otherId) ? otherId : name,
    name,
    serviceId: written.service_id ?? '',
    token,
    isTopLevel: true,
  }
  assertLength('check id', identity.id, maxIdBytes)
  return buildCheck(written, kind, identity, limits)
}

/**
 * Validates by Consul's rules and returns the kind that Consul would run: the first in its order if several are given.
 */
function kindOf(written: WrittenCheck): KindName {
  const text = checkError(written)
  if (text !== undefined) throw invalidDefinition(`Invalid check: ${text}`)
  if (written.expect !== undefined)
    assertNoErrors('Invalid check', problems => {
      validateExpectations(written, problems)
    })
  const ttl = durationOf(written.ttl) ?? 0
  const kind = kindsOf(written).find(one => one !== 'ttl' || ttl > 0)
  if (kind === undefined) throw invalidDefinition('Invalid check: TTL must be > 0 for TTL checks')
  return kind
}

/** For a check without a service's port. Consul accepts any string as a target, so only `true` can be rejected. */
function rejectTrueTarget(written: WrittenCheck): void {
  const key = relativeKeyOf(written)
  if (key !== undefined && written[key] === true)
    throw invalidDefinition(
      'Invalid check: the target true requires a service with a port',
      'send the host and the port',
    )
}

/** Applies a validation of config files, for fields that Consul does not have. */
function assertNoErrors<Result>(prefix: string, validate: (problems: ProblemCollector) => Result): Result {
  const problems = new ProblemCollector()
  const result = validate(problems)
  const error = problems.list.find(({ severity }) => severity === 'error')
  if (error !== undefined) throw invalidDefinition(`${prefix}: ${error.message}`, error.hint)
  return result
}

function checkError(written: WrittenCheck): string | undefined {
  const kinds = kindsOf(written)
  const alias = kinds.includes('alias')
  // A container ID alone declares no check; a command does, with or without a container.
  const polled = kinds.some(kind => kindNamed(kind).polled)
  const interval = durationOf(written.interval) ?? 0
  const ttl = durationOf(written.ttl) ?? 0
  const { failures_before_warning: warning = 0, failures_before_critical: critical = 0 } = written
  if (interval > 0 && ttl > 0) return 'Interval and TTL cannot both be specified'
  if (polled && interval <= 0) return 'Interval must be > 0 for Script, HTTP, H2PING, or TCP checks'
  if (polled && alias) return 'Interval cannot be set for Alias checks'
  if (alias && ttl > 0) return 'TTL must be not be set for Alias checks'
  if (!polled && !alias && ttl <= 0) return 'TTL must be > 0 for TTL checks'
  if ((written.output_max_size ?? 0) < 0) return 'MaxOutputMaxSize must be positive'
  return warning > critical ? "FailuresBeforeWarning can't be higher than FailuresBeforeCritical" : undefined
}

/** Unlike in config files, a field omitted from `Weights` is 0. */
function weightsOf({ passing = 0, warning = 0 }: Partial<Weights>): Weights {
  if (passing < 1) throw invalidDefinition('Invalid Weights: Passing must be greater than 0')
  if (warning < 0) throw invalidDefinition('Invalid Weights: Warning must be greater or equal than 0')
  if (passing > 65535 || warning > 65535)
    throw invalidDefinition('Invalid Weights: DNS Weight must be between 0 and 65535')
  return { passing, warning }
}

const withAddresses = (
  tagged: Readonly<Record<string, { address?: string; port?: number }>>,
): NonNullable<WrittenService['tagged_addresses']> =>
  Object.fromEntries(Object.entries(tagged).map(([name, { address = '', port = 0 }]) => [name, { address, port }]))

/** Whether all fields have zero values: `"Check": {}` is not a check. */
const isEmpty = (decoded: object): boolean =>
  Object.values(decoded as Readonly<Record<string, unknown>>).every(
    value =>
      value === ''
      || value === 0
      || value === false
      || value === '0'
      || value === '0s'
      || (typeof value === 'object' && value !== null && Object.keys(value).length === 0),
  )

function assertLength(label: string, text: string, limit: number): void {
  const error = lengthError(label, text, limit)
  if (error !== undefined) throw invalidDefinition(error)
}

const isStatus = (status: string | undefined): boolean => !isNonEmpty(status) || isCheckStatus(status)

const invalidDefinition = (text: string, hint?: string): MusterError =>
  new MusterError('DEFINITION_INVALID', text, { status: 400, ...(hint === undefined ? {} : { hint }) })
