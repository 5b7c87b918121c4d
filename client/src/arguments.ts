// Checks the arguments that plain JavaScript can get wrong. A call that an earlier release accepted
// throws only if its result would be wrong, and otherwise warns.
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

export function optionsProblem(call: string, options: unknown, known: readonly string[]): string | undefined {
  const expected = `{ ${known.join(', ')} }`
  if (typeof options !== 'object' || options === null || options instanceof URL || options instanceof AbortSignal)
    return `${call} reads its options only from an object: ${expected}`
  const unknown = Object.keys(options).filter(key => !known.includes(key))
  return unknown.length === 0
    ? undefined
    : `${call} has no option "${unknown.join('" or "')}"; it reads only ${expected}`
}

export function serviceProblem(call: string, name: unknown, options: { readonly tag?: unknown }): string | undefined {
  if (typeof name !== 'string') return `${call} requires the name of a service`
  if (/\.(?:service|query)\.(?:[^.]+\.)?consul\.?$/i.test(name))
    return `${call} requires a service name such as "web", not a DNS name`
  if (Array.isArray(options.tag)) return `${call} accepts one tag, not a list`
  if (typeof options.tag === 'object' && optionalString(options.tag)?.startsWith('[object ') === true)
    return `${call} requires a string as its tag`
  return optionsProblem(call, options, ['tag', 'datacenter', 'signal'])
}

/** @throws TypeError if the write would ignore a condition, or delete fewer keys than intended */
export function writeProblem(call: string, options: unknown): string | undefined {
  const problem = optionsProblem(call, options, ['cas'])
  for (const [key, value] of Object.entries(options ?? {})) {
    if (key === 'cas' && value === '') throw new TypeError('"cas" must be an index')
    if (key !== 'cas' && /^(?:cas|acquire|release|recurse)$/i.test(key) && (Boolean(value) || value === 0))
      throw new TypeError(`${call} has no option "${key}"; use { cas }, client.lock or kv.deletePrefix`)
  }
  return problem
}

/** Avoids `instanceof` and prototypes, because under Jest an object can come from another realm. */
export const isPlainObject = (value: unknown): value is object =>
  Object.prototype.toString.call(value) === '[object Object]'

export const signalProblem = (signal: unknown): string | undefined =>
  signal === undefined || signal === null || 'throwIfAborted' in Object(signal)
    ? undefined
    : '"signal" must be an AbortSignal, such as controller.signal or AbortSignal.timeout(5000)'

export const flagProblem = (option: string, value: unknown): string | undefined =>
  value === undefined || typeof value === 'boolean'
    ? undefined
    : `"${option}" must be true or false; this value counts as ${String(Boolean(value))}`

const isBinary = (value: unknown): boolean =>
  ArrayBuffer.isView(value) || types.isArrayBuffer(value) || value instanceof Blob

/** @throws TypeError if the value would be stored as a string such as "[object Object]" */
export function valueProblem(call: string, value: unknown): string | undefined {
  if (typeof value === 'string' || isBinary(value)) return undefined
  const requirement = `${call} requires a string or a Uint8Array`
  if (/\[object \w+\]/.test(String(value))) throw new TypeError(`${requirement}; use JSON.stringify for an object`)
  return `${requirement}; it stores ${value === undefined || value === null ? 'an empty value' : 'String(value)'} instead`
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
