// The old and new values of services and checks. An agent's plan shows fewer, since reading it needs few permissions.
import { fieldsOf, isObject, objectsOf, without, type Fields } from '../../lib/data/plain-data.js'
import { orNone } from '../../lib/text/or-none.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import { defaultPriority } from '../../model/catalog/service-fields.js'
import { portText } from '../change-details.js'
import { maskedService } from '../export/secret-references.js'
import { writtenCheck, writtenService } from '../export/written-service.js'
import type { CheckDefinition, DeclaredChange, ObjectDefinition, ServiceDefinition } from '../types.js'
import { differingKeys, leavesOf, type Values } from './leaves.js'

/** Something in the shape of an exported service, and the text that follows the names of its keys. */
type Part = readonly [suffix: string, fields: Fields]

export interface ValueDetail {
  /** `port: 80 -> 81` */
  readonly line: string
  /** Not masked. */
  readonly values: readonly unknown[]
}

export function valueDetails(change: DeclaredChange, secrets: SecretValues): readonly ValueDetail[] {
  const [oldParts = [], newParts = []] = partsOf(change)
  const mask = (fields: Fields): Fields => fieldsOf(secrets.maskAll(maskedService(fields, secrets), { numbers: true }))
  const before = valuesOf(oldParts)
  const after = valuesOf(newParts)
  const shown = (change.op === 'add' ? [newParts] : [oldParts, newParts]).map(parts => valuesOf(parts, mask))
  return differingKeys(before, after).map(key => ({
    line: `${secrets.mask(key)}: ${shown.map(values => formatValue(key, values.get(key))).join(' -> ')}`,
    values: [before.get(key), after.get(key)],
  }))
}

function formatValue(key: string, value: unknown): string {
  if (Array.isArray(value) && /^(?:tags|ports|expect\.status)\b/.test(key)) return value.join(', ')
  const shown = value === '' ? '""' : orNone(value)
  return typeof shown === 'string' ? shown : JSON.stringify(shown)
}

/** Returns the parts before and after a change. */
function partsOf(change: DeclaredChange): readonly (readonly Part[])[] {
  if (change.op === 'remove') return []
  if (change.kind === 'service')
    return [change.before, change.declared].map(one =>
      one ? [['', serviceFields(one.definition, change.op === 'change')]] : [],
    )
  if (change.kind === 'check')
    return [change.before, change.declared].map(one => (one ? [checkPart('', one.definition)] : []))
  return change.kind === 'node' ? [change.before, change.declared].map(one => nodeParts(one?.definition)) : []
}

const serviceFields = (service: ServiceDefinition, withDefaults: boolean): Fields => ({
  name: service.name,
  ...writtenService(service),
  ...(withDefaults && { priority: service.priority ?? defaultPriority, weights: service.weights }),
  ports: service.ports?.map(portText),
})

function checkPart(suffix: string, check: CheckDefinition): Part {
  const { id, serviceId, token } = check
  const fields = { ...writtenCheck(check, id), service_id: serviceId || undefined, token: token || undefined }
  return [suffix, { id: serviceId, checks: [fields] }]
}

function nodeParts(definition: ObjectDefinition | undefined): readonly Part[] {
  if (definition?.kind !== 'node') return []
  const { address, meta, taggedAddresses, locality } = definition.node
  return [
    ['', { address, meta, tagged_addresses: taggedAddresses ?? {}, locality }],
    ...definition.services.map((one): Part => [
      ` of service ${one.id}`,
      serviceFields({ ...one, meta: one.meta ?? {}, token: '', checks: [] }, false),
    ]),
    ...definition.checks.map(one => checkPart(` of ${one.id}`, one)),
  ]
}

/** The keys are the same with and without a mask. */
function valuesOf(parts: readonly Part[], mask = (fields: Fields) => fields): Values {
  const flatten = (fields: Fields, suffix: string) =>
    leavesOf(without(fields, 'id', 'checks'), (_, value) => isObject(value)).map(
      ([path, value]) => [path.join('.') + suffix, value] as const,
    )
  return new Map(
    parts.flatMap(([suffix, fields]) => {
      const masked = mask(fields)
      const suffixes = objectsOf(fields.checks).map(({ id }) => (typeof id === 'string' ? ` of ${id}` : suffix))
      return [
        ...flatten(masked, suffix),
        ...objectsOf(masked.checks).flatMap((one, i) => flatten(one, suffixes[i] ?? '')),
      ]
    }),
  )
}
