// Adapts what the callers of a dispatcher pass, since they may belong to other versions of undici.
import type { Dispatcher, FormData } from 'undici'

type Options = Dispatcher.DispatchOptions

export const isStream = (body: unknown): boolean =>
  typeof body === 'object' && body !== null && Symbol.asyncIterator in body

export const isFormData = (body: unknown): body is FormData =>
  Object.prototype.toString.call(body) === '[object FormData]'

/** Returns the options with a flat list of headers, which has `host`, and with a body that this undici can send. */
export function adapted(options: Options, host: string, newForm: () => FormData): Options {
  const { body } = options
  const headers = flattened(options.headers ?? [])
  let hasHost = false
  for (let at = 0; at < headers.length; at += 2) {
    const name = String(headers[at]).toLowerCase()
    const value = headers[at + 1]
    hasHost ||= name === 'host'
    // The `fetch` of Node.js 20 to 24 appends its own length to that of the caller.
    if (name === 'content-length' && typeof value === 'string') headers[at + 1] = value.replace(/.*, /, '')
  }
  if (!hasHost) headers.unshift('host', host)
  // A spread with further keys would be several times slower.
  const copy = { ...options }
  copy.headers = headers as string[]
  if (!isFormData(body)) return copy
  const form = newForm()
  for (const [name, value] of body) form.append(name, value)
  return { ...copy, body: form }
}

function flattened(headers: NonNullable<Options['headers']>): unknown[] {
  if (Array.isArray(headers)) return [...headers]
  const flat: unknown[] = []
  if (Symbol.iterator in headers) for (const pair of headers) flat.push(...pair)
  else for (const name of Object.keys(headers)) flat.push(name, headers[name])
  return flat
}
