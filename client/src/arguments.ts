// Checks the arguments that plain JavaScript can get wrong. Calls that release 0.4.0 had only warn about a problem.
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
  if (typeof options !== 'object' || options === null || options instanceof URL)
    return `${call} reads its options only from an object: ${expected}`
  const unknown = Object.keys(options).find(key => !known.includes(key))
  return unknown === undefined ? undefined : `${call} has no option "${unknown}"; it reads only ${expected}`
}

export function serviceProblem(call: string, name: unknown, options: { readonly tag?: unknown }): string | undefined {
  if (typeof name !== 'string') return `${call} requires the name of a service`
  if (/\.(?:service|query)\.(?:[^.]+\.)?consul\.?$/i.test(name))
    return `${call} requires a service name such as "web", not a DNS name`
  if (Array.isArray(options.tag)) return `${call} accepts one tag, not a list`
  return optionsProblem(call, options, ['tag', 'datacenter', 'signal'])
}

const isBody = (value: unknown): boolean =>
  typeof value === 'string' || ArrayBuffer.isView(value) || value instanceof ArrayBuffer || value instanceof Blob

/** @throws TypeError if the value would be stored as a string such as "[object Object]" */
export function valueProblem(value: unknown): string | undefined {
  if (isBody(value)) return undefined
  const requirement = 'kv.put requires a string or a Uint8Array'
  if (/\[object \w+\]/.test(String(value))) throw new TypeError(`${requirement}; use JSON.stringify for an object`)
  return `${requirement}; it stores ${value === undefined || value === null ? 'an empty value' : 'String(value)'} instead`
}
