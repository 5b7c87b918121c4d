// Completes and parses DNS names that users type, which may be abbreviated.
import { parseName, type ParsedName, type Zones, keywords } from './names.js'
import { recordType } from './wire/protocol.js'

/**
 * Returns the full name, without a trailing dot. `db` and `primary.db` get `.service.DOMAIN`, and `db.service.dc2` gets
 * the domain.
 */
export function completeName(typed: string, zones: Zones): string {
  if (typed.endsWith('.')) return typed.slice(0, -1)
  const labels = typed.split('.')
  // `v1.consul` is a tag of the service `consul`.
  if (labels.length > 2 && parseName(labels, recordType.SRV, zones).kind !== 'outside') return typed
  const hasKeyword = labels.slice(1).some(label => keywords.has(label.toLowerCase()))
  return `${typed}${hasKeyword ? '' : '.service'}.${zones.domain}`
}

/**
 * Splits a name into labels of one character per byte, as in a parsed query. Accepts the escapes of dig, such as `\.`
 * and `\032`. Returns undefined if no query can contain the name.
 */
export function parseLabels(name: string): readonly string[] | undefined {
  const labels: string[] = []
  let label = ''
  for (const [text, digits, escaped] of Buffer.from(name)
    .toString('latin1')
    .matchAll(/\\(\d{3})|\\([^])|[^]/g)) {
    if (Number(digits) > 255) return undefined
    if (text === '.') labels.push(label)
    label = text === '.' ? '' : label + (digits === undefined ? (escaped ?? text) : String.fromCharCode(Number(digits)))
  }
  labels.push(label)
  return labels.every(({ length }) => length > 0 && length <= 63) && labels.join('.').length <= 253 ? labels : undefined
}

/** The components of a name. Fields that do not apply are ''. */
export interface NameParts {
  /** `invalid` if no query can contain the name. */
  readonly kind: ParsedName['kind'] | 'invalid'
  /** The service, node or prepared query. */
  readonly subject: string
  readonly tag: string
  readonly port: string
  readonly datacenter: string
}

export function nameParts(labels: readonly string[] | undefined, zones: Zones): NameParts {
  // SRV has the most forms of names.
  const parsed = labels === undefined ? ({ kind: 'invalid' } as const) : parseName(labels, recordType.SRV, zones)
  const parts = {
    kind: parsed.kind,
    subject: '',
    tag: '',
    port: '',
    datacenter: 'datacenter' in parsed ? parsed.datacenter : '',
  }
  if (parsed.kind === 'service') return { ...parts, subject: parsed.service, tag: parsed.tag, port: parsed.port ?? '' }
  if (parsed.kind === 'node') return { ...parts, subject: parsed.node }
  return parsed.kind === 'query' ? { ...parts, subject: parsed.query } : parts
}
