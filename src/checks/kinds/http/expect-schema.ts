import { errorMessage } from '../../../lib/errors.js'
import { compileRegex } from '../../../lib/text/regex.js'
import { durationOf } from '../../../lib/time/read-duration.js'
import type { WrittenCheck } from '../../../generated/types.js'
import type { CheckKey } from '../../schema/key.js'
import type { CheckDiagnostics } from '../../schema/kind.js'

/** What a healthy response is. Only the given parts are compared. */
export interface Expectations {
  /** Codes and classes, such as `401` and `2xx`. */
  readonly status?: readonly string[]
  readonly body?: string
  readonly headers?: Readonly<Record<string, string>>
  /** Values by JSON Pointer. */
  readonly json?: Readonly<Record<string, unknown>>
  /** In milliseconds. */
  readonly maxLatency?: number
}

type WrittenExpectations = NonNullable<WrittenCheck['expect']>

/** Maximum entries in each of `status`, `headers` and `json`. */
const maxEntries = 32

export const expectKey: CheckKey = {
  value: 'object',
  description: 'What a healthy response to the HTTP check is. A response that misses one expectation is critical.',
  api: ['Expect'],
  inCatalog: false,
  schema: { 'x-noun': 'the expectations' },
  fields: {
    status: {
      value: 'list',
      description: 'Accepted status codes, such as `401`, and classes, such as `"2xx"`.',
      api: ['Status'],
      schema: { items: { type: ['string', 'integer'] }, examples: [['2xx', 401]] },
    },
    body: { value: 'text', description: 'RE2 expression that must match a part of the body.', api: ['Body'] },
    headers: {
      value: 'textMap',
      description: 'Required headers, each with its value or an RE2 expression that matches a part of it.',
      api: ['Headers'],
    },
    json: {
      value: 'free',
      description: 'Required values in a JSON body, by JSON Pointer.',
      api: ['JSON'],
      schema: { examples: [{ '/status': 'UP' }] },
    },
    max_latency: {
      value: 'duration',
      description: 'Longest time from the start of the request to the end of the response.',
      api: ['MaxLatency', 'max_latency'],
    },
  },
}

export function expectationsOf({
  status,
  body,
  headers,
  json,
  max_latency: latency,
}: WrittenExpectations): Expectations {
  const maxLatency = durationOf(latency)
  return {
    ...(status !== undefined && { status: status.map(one => String(one).toLowerCase()) }),
    ...(body !== undefined && { body }),
    ...(headers !== undefined && { headers }),
    ...(json !== undefined && { json }),
    ...(maxLatency !== undefined && { maxLatency }),
  }
}

export function validateExpectations(
  { expect, http = '', method = '' }: WrittenCheck,
  diagnostics: CheckDiagnostics,
): void {
  if (expect === undefined) return
  const report: ReportError = (path, message, hint) => {
    diagnostics.error(['expect', ...path], 'bad-expect', message, hint)
  }
  if (http === '') report([], 'only an http check has a response to compare', 'remove expect')
  const { status, body, headers = {}, json = {}, max_latency: latency } = expect
  for (const [key, entries] of Object.entries({ status: status ?? [], headers, json })) {
    const { length } = Object.keys(entries)
    if (length <= maxEntries) continue
    report([key], `expect.${key} has ${length} entries, at most ${maxEntries} are allowed`)
    return
  }
  if (status !== undefined) validateStatus(status, report)
  if (body !== undefined) validateRegex(['body'], body, report)
  for (const [name, pattern] of Object.entries(headers)) validateRegex(['headers', name], pattern, report)
  for (const pointer of Object.keys(json))
    if (!/^(\/|$)/.test(pointer) || /~(?![01])/.test(pointer))
      report(
        ['json', pointer],
        `"${pointer}" is not a JSON Pointer`,
        'write a path such as "/db/status"; escape ~ as ~0 and / as ~1',
      )
  if (latency !== undefined && (durationOf(latency) ?? 0) <= 0)
    report(['max_latency'], `max_latency is "${latency}", it must be above 0`, 'write it like "500ms"')
  if (method.toUpperCase() === 'HEAD' && (body !== undefined || Object.keys(json).length > 0))
    report([], 'the response to a HEAD request has no body to compare', 'remove method, or body and json')
}

type ReportError = (path: readonly (string | number)[], message: string, hint?: string) => void

function validateStatus(status: readonly unknown[], report: ReportError): void {
  if (status.length === 0) report(['status'], 'expect.status is empty, so no response can pass', 'write ["2xx"]')
  for (const [at, one] of status.entries())
    if (typeof one === 'object' || !/^[1-5](\d\d|xx)$/i.test(typeof one === 'string' ? one : JSON.stringify(one)))
      report(['status', at], `${JSON.stringify(one)} is not a status code or class`, 'write it like 401 or "2xx"')
}

function validateRegex(path: readonly string[], pattern: string, report: ReportError): void {
  try {
    compileRegex(pattern)
  } catch (error) {
    report(
      path,
      `expect.${path.join('.')}: ${errorMessage(error)}`,
      'use RE2 syntax, and escape literal symbols with \\',
    )
  }
}
