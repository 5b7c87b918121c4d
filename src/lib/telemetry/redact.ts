import { errorCode } from '../errors.js'
import { noSecrets, type SecretMask } from '../text/secret-values.js'
import { withoutRequestSecrets } from '../text/request-secrets.js'
import { secretWords } from '../text/secret-words.js'

/** Replaces secrets in the log. */
const hidden = '<hidden>'

/** Names of secret fields. Accessors, counts and TTLs are exempt. */
const secretName = new RegExp(secretWords, 'i')
const accessor = /accessor|_?count$|ttl$/i

const maxTextLength = 8192
const maxDepth = 4
const maxEntries = 64

/** Masks `secrets` and those in URLs and headers, and truncates at 8 KB so that a request cannot flood the log. */
export function scrub(text: string, secrets = noSecrets): string {
  // Only the end of a URL's password reveals what it is, so the search goes beyond the cut.
  const masked = withoutRequestSecrets(secrets.mask(text, 0, 2 * maxTextLength))
  return text.length > maxTextLength ? `${masked.slice(0, maxTextLength)}... (${text.length} characters)` : masked
}

/**
 * Sanitizes log fields: hides secrets, converts errors to messages, limits depth and length, and converts values that
 * JSON cannot represent.
 */
export function cleanFields(fields: Readonly<Record<string, unknown>>, secrets = noSecrets): Record<string, unknown> {
  return cleanObject(fields, maxDepth, secrets)
}

function cleanObject(object: object, depth: number, secrets: SecretMask): Record<string, unknown> {
  const clean: Record<string, unknown> = {}
  let left = maxEntries
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined || typeof value === 'function') continue
    if (left-- === 0) {
      clean['...'] = 'more were left out'
      break
    }
    clean[name] = isSecret(name, value) ? hidden : cleanValue(value, depth, secrets)
  }
  return clean
}

/** Whether a secret is configured is not itself secret, so empty strings and booleans stay visible. */
const isSecret = (name: string, value: unknown): boolean =>
  secretName.test(name) && !accessor.test(name) && value !== '' && typeof value !== 'boolean'

function cleanValue(value: unknown, depth: number, secrets: SecretMask): unknown {
  switch (typeof value) {
    case 'string':
      return scrub(value, secrets)
    case 'bigint':
    case 'symbol':
      return String(value)
    case 'function':
      return undefined
    case 'object':
      break
    default:
      return value
  }
  if (value === null) return null
  if (value instanceof Error) return scrub(describe(value), secrets)
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? 'no date' : value.toISOString()
  if (ArrayBuffer.isView(value)) return `${value.byteLength} bytes`
  if (depth === 0) return Array.isArray(value) ? `${value.length} entries` : 'object'
  if (value instanceof Map)
    return cleanObject(Object.fromEntries(value as Map<PropertyKey, unknown>), depth - 1, secrets)
  if (value instanceof Set) return cleanArray([...value], depth - 1, secrets)
  return Array.isArray(value) ? cleanArray(value, depth - 1, secrets) : cleanObject(value, depth - 1, secrets)
}

function cleanArray(values: readonly unknown[], depth: number, secrets: SecretMask): unknown[] {
  const clean = values.slice(0, maxEntries).map(value => cleanValue(value, depth, secrets))
  return values.length > maxEntries ? [...clean, `... ${values.length - maxEntries} more`] : clean
}

/** Formats an error and its causes on one line, adding system error codes that the messages lack. */
function describe(error: Error): string {
  const parts: string[] = []
  for (let at: unknown = error; at instanceof Error && parts.length < maxDepth; at = at.cause) {
    const code = errorCode(at)
    const message = at.message === '' ? at.name : at.message
    parts.push(code === undefined || message.includes(code) ? message : `${message} (${code})`)
  }
  return parts.join(': ')
}
