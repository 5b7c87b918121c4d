import { isDeepStrictEqual } from 'node:util'
import type { NamedPort } from '../model/catalog/ports.js'
import { defaultPriority } from '../model/catalog/service-fields.js'
import type { SecretValues } from '../lib/text/secret-values.js'
import type { CheckDefinition, DeclaredChange, ObjectDefinition, ServiceDefinition } from './types.js'
import { formatDuration, milliseconds } from '../lib/time/duration.js'
import { allChecks } from './complete/index.js'

export const portText = (one: NamedPort): string => `${one.name}=${one.port}${one.default ? ' (default)' : ''}`

type Values = readonly (readonly [key: string, value: string])[]

/** The keys whose changes are listed, each with its value as one line. */
const serviceValues = (service: ServiceDefinition | undefined): Values => [
  ['ports', service?.ports?.map(portText).join(', ') ?? 'none'],
  ['locality', [service?.locality?.region, service?.locality?.zone].filter(Boolean).join('/') || 'none'],
  ['priority', String(service?.priority ?? defaultPriority)],
  ['tags_from_checks', service?.tagChecks?.map(({ tag, check }) => `${tag} (${check.kind.type})`).join(', ') ?? 'none'],
  ...(service === undefined ? [] : allChecks(service).flatMap(checkValues)),
]

/** The keys that most services have. They are listed only when they change. */
const commonValues = ({ name, address, port, tags }: ServiceDefinition, secrets: SecretValues): Values => [
  ['name', name],
  ['address', address || 'none'],
  ['port', port === 0 ? 'none' : String(port)],
  ['tags', tags.map(tag => secrets.mask(tag)).join(', ') || 'none'],
]

/** Shows only the names of expected headers, whose values may be secrets. */
function checkValues(check: CheckDefinition | undefined): Values {
  if (check?.kind.type !== 'http' || check.kind.expect === undefined) return []
  const { status, body, headers, json, maxLatency } = check.kind.expect
  const values = {
    status: status?.join(', '),
    body,
    headers: headers && Object.keys(headers).join(', '),
    json: json && JSON.stringify(json),
    max_latency: maxLatency === undefined ? undefined : formatDuration(milliseconds(maxLatency)),
  }
  return Object.entries(values).map(([key, value]) => [
    `expect.${key} of ${check.id}`,
    value === undefined || value === '' ? 'none' : value,
  ])
}

function valuesOf(change: DeclaredChange, secrets: SecretValues): readonly [before: Values, after: Values] {
  if (change.op === 'remove') return [[], []]
  if (change.kind === 'check') return [checkValues(change.before?.definition), checkValues(change.declared.definition)]
  if (change.kind !== 'service') return [[], []]
  const before = change.before?.definition
  const after = change.declared.definition
  if (before === undefined) return [serviceValues(undefined), serviceValues(after)]
  return [
    [...commonValues(before, secrets), ...serviceValues(before)],
    [...commonValues(after, secrets), ...serviceValues(after)],
  ]
}

/** The services, checks and other parts of a declaration, by label. */
type Parts = ReadonlyMap<string, unknown>

function nodeParts(definition: ObjectDefinition | undefined): Parts {
  if (definition?.kind !== 'node') return new Map()
  return new Map<string, unknown>([
    ...definition.services.map(service => [`service ${service.id}`, service] as const),
    ...definition.checks.map(check => [`check ${check.id}`, check] as const),
  ])
}

/** The values of these fields are long, or may be secrets. */
const serviceParts = (service: ServiceDefinition): Parts =>
  new Map<string, unknown>([
    ['meta', service.meta],
    ['weights', service.weights],
    ['enable_tag_override', service.enableTagOverride],
    ['socket_path', service.socketPath],
    ['token', service.token],
    ...service.checks.map(check => [`check ${check.id}`, check] as const),
  ])

/** Names the parts that change, without their values: `add service db`. */
export function changedParts(before: Parts, after: Parts): readonly string[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter(part => !isDeepStrictEqual(before.get(part), after.get(part)))
    .map(part => `${!before.has(part) ? 'add' : after.has(part) ? 'change' : 'remove'} ${part}`)
}

export function partDetails(change: DeclaredChange): readonly string[] {
  if (change.op === 'remove') return []
  if (change.kind === 'node')
    return changedParts(nodeParts(change.before?.definition), nodeParts(change.declared.definition))
  if (change.kind !== 'service' || change.before === undefined) return []
  return changedParts(serviceParts(change.before.definition), serviceParts(change.declared.definition))
}

/** Describes what a change does to those keys and parts, for `plan` and `reload`: `priority: 1 -> 2`. */
export function changeDetails(change: DeclaredChange, secrets: SecretValues): readonly string[] {
  if (change.op === 'add' && change.isRestored === true) return ['restored from its unchanged file']
  const [previous, next] = valuesOf(change, secrets)
  const before = new Map(previous)
  const after = new Map(next)
  const values = [...new Set([...before.keys(), ...after.keys()])].flatMap(key => {
    const old = before.get(key) ?? 'none'
    const value = after.get(key) ?? 'none'
    if (old === value) return []
    const name = secrets.mask(key)
    const from = secrets.mask(old)
    const to = secrets.mask(value)
    return change.op === 'add' ? `${name}: ${to}` : `${name}: ${from} -> ${to}`
  })
  return [...values, ...partDetails(change).map(line => secrets.mask(line))]
}
