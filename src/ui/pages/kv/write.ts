import { ApiError, request, withQuery } from '../../api.js'
import { texts } from '../../texts.js'
import { isNormalizedAway, pathOf } from './path.js'
import { transact } from './transaction.js'

const { kv: words } = texts

/** Decodes a base64 value from the API. Returns undefined if it is not valid UTF-8. */
export function textOf(value: string | null): string | undefined {
  const bytes = Uint8Array.from(atob(value ?? ''), letter => letter.charCodeAt(0))
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

const base64Of = (text: string): string =>
  btoa(Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join(''))

/** Returns the decoded size of a base64 value. */
export const bytesOf = (value: string | null): number => atob(value ?? '').length

/**
 * Writes a value with check-and-set on `index` (0: the key must not exist), and preserves the key's flags.
 * @throws ApiError, also if the key has changed
 */
export async function writeKey(Key: string, value: string, index: number, dc: string): Promise<void> {
  const current = index === 0 ? '' : await transact([JSON.stringify({ Verb: 'get-or-empty', Key })], dc)
  const flags = /[{,]\s*"Flags":\s*(\d+)/.exec(current)?.[1] ?? '0'
  // A browser or a proxy could normalize the path. Other keys avoid a transaction, whose limit allows smaller values.
  if (isNormalizedAway(Key)) {
    const fields = JSON.stringify({ Verb: 'cas', Key, Value: base64Of(value), Index: index })
    await transact([`${fields.slice(0, -1)},"Flags":${flags}}`], dc)
    return
  }
  const response = await request('PUT', withQuery(`/v1/kv/${pathOf(Key)}`, { cas: String(index), flags, dc }), value)
  if ((await response.text()).trim() !== 'true') throw new ApiError(index === 0 ? words.exists : words.stale, 409, '')
}
