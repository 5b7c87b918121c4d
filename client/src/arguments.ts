// Checks the arguments that plain JavaScript can get wrong.
import { types } from 'node:util'
import { AgentError } from './agent-error.js'
import type { Warn } from './retries.js'

/** Reports a problem with an argument, if there is one. */
export type WarnOnce = (problem: string | undefined) => void

/** Problems quote no values, which may be secrets, so there are few to remember. */
export function warningOnce(warn: Warn): WarnOnce {
  const reported = new Set<string>()
  return problem => {
    if (problem === undefined || reported.has(problem)) return
    reported.add(problem)
    warn(new AgentError(problem))
  }
}

/** @throws TypeError for an unknown option, since a misspelled one could change the result unnoticed */
export function assertOptions(call: string, options: unknown, known: readonly string[]): void {
  const expected = `{ ${known.join(', ')} }`
  if (typeof options !== 'object' || options === null || options instanceof URL || options instanceof AbortSignal)
    throw new TypeError(`${call} reads its options only from an object: ${expected}`)
  const unknown = Object.keys(options).filter(key => !known.includes(key))
  if (unknown.length > 0)
    throw new TypeError(`${call} has no option "${unknown.join('" or "')}"; it reads only ${expected}`)
  const { signal } = options as { readonly signal?: unknown }
  if (signal !== undefined && signal !== null && !('throwIfAborted' in Object(signal)))
    throw new TypeError('"signal" must be an AbortSignal, such as controller.signal or AbortSignal.timeout(5000)')
}

/** @throws TypeError */
export function assertService(call: string, name: unknown, options: { readonly tag?: unknown }): void {
  assertOptions(call, options, ['tag', 'datacenter', 'signal'])
  if (typeof name !== 'string') throw new TypeError(`${call} requires the name of a service`)
  if (/\.(?:service|query)\.(?:[^.]+\.)?consul\.?$/i.test(name))
    throw new TypeError(`${call} requires a service name such as "web", not a DNS name`)
  if (Array.isArray(options.tag)) throw new TypeError(`${call} accepts one tag, not a list`)
  if (typeof options.tag === 'object' && optionalString(options.tag)?.startsWith('[object ') === true)
    throw new TypeError(`${call} requires a string as its tag`)
}

/** Avoids `instanceof` and prototypes, because under Jest an object can come from another realm. */
export const isPlainObject = (value: unknown): value is object =>
  Object.prototype.toString.call(value) === '[object Object]'

export const flagProblem = (option: string, value: unknown): string | undefined =>
  value === undefined || typeof value === 'boolean'
    ? undefined
    : `"${option}" must be true or false; this value counts as ${String(Boolean(value))}`

const isBinary = (value: unknown): boolean =>
  ArrayBuffer.isView(value) || types.isArrayBuffer(value) || value instanceof Blob

/** @throws TypeError if the value is undefined, or would be stored as a string such as "[object Object]" */
export function valueProblem(call: string, value: unknown): string | undefined {
  if (typeof value === 'string' || isBinary(value)) return undefined
  const requirement = `${call} requires a string or a Uint8Array`
  if (value === undefined) throw new TypeError(`${requirement}, found undefined; pass '' for an empty value`)
  if (/\[object \w+\]/.test(optionalString(value) ?? ''))
    throw new TypeError(`${requirement}; use JSON.stringify for an object`)
  return `${requirement}; it stores ${value === null ? 'an empty value' : 'String(value)'} instead`
}

/** Copies binary data at once, because the caller may reuse its buffer while the request is queued. */
export async function toBody(value: unknown): Promise<string | Uint8Array> {
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength).slice()
  if (types.isArrayBuffer(value)) return new Uint8Array(value).slice()
  if (value instanceof Blob) return new Uint8Array(await value.arrayBuffer())
  return optionalString(value) ?? ''
}

/** Treats null as unset, which would otherwise be sent as "null". */
export function optionalString(value: unknown): string | undefined {
  const text = String(value)
  return value === undefined || value === null ? undefined : text
}
