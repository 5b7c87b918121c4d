// Adapts what the callers of a dispatcher pass, since they may belong to other versions of undici.
import type { Dispatcher, FormData } from 'undici'

type Options = Dispatcher.DispatchOptions

export const isStream = (body: unknown): boolean => Symbol.asyncIterator in Object(body)

export const isFormData = (body: unknown): body is FormData =>
  Object.prototype.toString.call(body) === '[object FormData]'

/** Returns the options with a flat list of headers, which has `host`, and with a body that this undici can send. */
export function adapted(options: Options, host: string, newForm: () => FormData): Options {
  const { headers: given, body } = options
  const pairs = Symbol.iterator in Object(given) ? [...(given as Iterable<unknown>)] : Object.entries(given ?? {})
  const headers = ([] as unknown[]).concat(...(Array.isArray(given) ? [given] : pairs)) as string[]
  const valueAt = (name: string): number =>
    headers.findIndex((one, at) => at % 2 === 0 && one.toLowerCase() === name) + 1
  // The `fetch` of Node.js 20 to 24 appends its own length to that of the caller.
  const lengthAt = valueAt('content-length')
  if (lengthAt > 0 && typeof headers[lengthAt] === 'string') headers[lengthAt] = headers[lengthAt].replace(/.*, /, '')
  if (valueAt('host') === 0) headers.unshift('host', host)
  // A spread with further keys would be several times slower.
  const copy = Object.assign({}, options, { headers })
  if (!isFormData(body)) return copy
  const form = newForm()
  for (const [name, value] of body) form.append(name, value)
  return { ...copy, body: form }
}
