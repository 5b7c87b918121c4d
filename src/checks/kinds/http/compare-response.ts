import { isObject, sameData, tryParseJson } from '../../../lib/data/plain-data.js'
import { decodeHeader } from '../../../lib/http/header-text.js'
import { compileRegex, type Regex } from '../../../lib/text/regex.js'
import { noSecrets, type SecretMask } from '../../../lib/text/secret-values.js'
import { isSecretName, secretWords } from '../../../lib/text/secret-words.js'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import type { Expectations } from '../../schema/index.js'

/** How much of a body is compared. */
export const maxBodyBytes = 256 * 1024
/** Limits the time of one match: a large expression searches a shorter prefix. See {@link Regex.cost}. */
const maxMatchCost = maxBodyBytes + 1
const maxQuotedLength = 100

export interface ReceivedResponse {
  readonly code: number
  /** By lowercase name. */
  readonly headers: Readonly<Record<string, readonly string[] | undefined>>
  /** The start of the body: more than {@link maxBodyBytes} only if the body is longer than that. */
  readonly body: Buffer
  /** What is wrong with the response as a whole, such as `broke off`. */
  readonly defect?: string | undefined
  /** In milliseconds. */
  readonly latency: number
}

export const acceptsStatus = (status: readonly string[], code: number): boolean =>
  status.includes(String(code)) || status.includes(`${Math.floor(code / 100)}xx`)

export const needsBody = ({ body, json }: Expectations): boolean => body !== undefined || json !== undefined

/** Describes the first expectation that a response fails, and the actual value. */
export function findMismatch(
  expect: Expectations,
  response: ReceivedResponse,
  secrets = noSecrets,
): string | undefined {
  const { status, maxLatency = Number.POSITIVE_INFINITY } = expect
  if (status !== undefined && !acceptsStatus(status, response.code))
    return `expected status ${status.join(' or ')}, found ${response.code}`
  const duration = (ms: number): string => formatDuration(milliseconds(ms))
  const { defect } = response
  if (defect !== undefined && expect.maxLatency !== undefined)
    return `expected max_latency ${duration(maxLatency)}, found a response that ${defect}`
  if (defect !== undefined && (needsBody(expect) || expect.headers !== undefined))
    return `expected a whole response, found one that ${defect}`
  if (response.latency > maxLatency)
    return `expected max_latency ${duration(maxLatency)}, found ${duration(Math.ceil(response.latency))}`
  return (
    headerMismatch(expect, response, secrets)
    ?? bodyMismatch(expect, response, secrets)
    ?? jsonMismatch(expect, response, secrets)
  )
}

function headerMismatch(expect: Expectations, { headers }: ReceivedResponse, secrets: SecretMask): string | undefined {
  for (const [name, pattern] of Object.entries(expect.headers ?? {})) {
    const received = Object.hasOwn(headers, name.toLowerCase()) ? (headers[name.toLowerCase()] ?? []) : []
    const values = received.map(decodeHeader)
    if (values.length === 0) return `expected header ${name}, found none`
    // Equality comes first, because values such as `application/health+json` do not match themselves.
    const regex = regexOf(expect, pattern)
    const lengthPerValue = searchLength(regex) / values.length
    if (values.some(value => value === pattern || regex.test(value.slice(0, lengthPerValue)))) continue
    return isSecretName(name) || new RegExp(secretWords, 'i').test(name)
      ? `expected header ${name} to match, found another value`
      : `expected header ${name} to match ${quoted(pattern, secrets)}, found ${quoted(values.join(', '), secrets)}`
  }
  return undefined
}

function bodyMismatch(expect: Expectations, { body }: ReceivedResponse, secrets: SecretMask): string | undefined {
  if (expect.body === undefined) return undefined
  const regex = regexOf(expect, expect.body)
  const length = searchLength(regex)
  const isTruncated = body.length > length
  if ((isTruncated ? withTrailingCharacter(expect, expect.body) : regex).test(body.toString('utf8', 0, length + 1)))
    return undefined
  const part = isTruncated ? `the first ${length} bytes of the body` : 'body'
  return `expected ${part} to match ${quoted(expect.body, secrets)}, found ${quoted(body.toString(), secrets)}`
}

/** Requires a character after the match, so that `$` does not match where the body was truncated. */
function withTrailingCharacter(expect: Expectations, pattern: string): Regex {
  try {
    return regexOf(expect, `(?:${pattern})(?s:.)`)
  } catch {
    // The pattern is at the size limit, or ends within `\Q`.
    return regexOf(expect, pattern)
  }
}

function jsonMismatch({ json }: Expectations, { body }: ReceivedResponse, secrets: SecretMask): string | undefined {
  if (json === undefined) return undefined
  if (body.length > maxBodyBytes) return `expected json of at most ${maxBodyBytes} bytes, found a longer body`
  const text = new TextDecoder().decode(body)
  const document = tryParseJson(text)
  if (document === undefined) return `expected json, found ${quoted(text, secrets)}`
  for (const [pointer, expected] of Object.entries(json)) {
    const actual = valueAt(document, pointer)
    if (!sameData(expected, actual))
      return `expected json ${pointer} to be ${quoted(expected, secrets)}, found ${describe(actual, secrets)}`
  }
  return undefined
}

/** Evaluates a JSON Pointer (RFC 6901). */
const valueAt = (document: unknown, pointer: string): unknown =>
  pointer
    .split('/')
    .slice(1)
    .map(step => step.replaceAll('~1', '/').replaceAll('~0', '~'))
    .reduce<unknown>((value, step) => {
      if (Array.isArray(value)) return /^(0|[1-9]\d*)$/.test(step) ? value[Number(step)] : undefined
      return isObject(value) && Object.hasOwn(value, step) ? value[step] : undefined
    }, document)

/** Does not serialize objects and lists, which the checked server may nest to any depth. */
function describe(value: unknown, secrets: SecretMask): string {
  if (value === undefined) return 'nothing'
  if (Array.isArray(value)) return `a list of length ${value.length}`
  return isObject(value) ? 'an object' : quoted(value, secrets)
}

function quoted(value: unknown, secrets: SecretMask): string {
  const head = (text: string): string => secrets.mask(text, 0, maxQuotedLength)
  const text = JSON.stringify(typeof value === 'string' ? head(value) : value)
  return text.length > maxQuotedLength ? `${head(text)}…` : text
}

const searchLength = (regex: Regex): number => Math.floor(maxMatchCost / regex.cost(0)) - 1

const compiled = new WeakMap<Expectations, Map<string, Regex>>()

function regexOf(expect: Expectations, pattern: string): Regex {
  const known = compiled.get(expect) ?? new Map<string, Regex>()
  const regex = known.get(pattern) ?? compileRegex(pattern)
  compiled.set(expect, known.set(pattern, regex))
  return regex
}
