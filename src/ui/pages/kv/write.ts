import { ApiError, request, withQuery } from '../../api.js'
import { datacenter } from '../../route.js'
import { pathOf } from './path.js'

/** Decodes a base64 value from the API. Returns undefined if it is not valid UTF-8. */
export function textOf(value: string | null): string | undefined {
  const bytes = Uint8Array.from(atob(value ?? ''), letter => letter.charCodeAt(0))
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return undefined
  }
}

/** Returns the decoded size of a base64 value. */
export const bytesOf = (value: string | null): number => atob(value ?? '').length

/**
 * Writes a value with check-and-set on `index` (0: the key must not exist), and preserves the key's flags. Returns
 * false if the key has changed and nothing was written.
 * @throws ApiError
 */
export async function writeKey(name: string, value: string, index: number): Promise<boolean> {
  const flags = index === 0 ? '0' : await flagsOf(name)
  if (flags === undefined) return false
  const path = withQuery(`/v1/kv/${pathOf(name)}`, { cas: String(index), flags, dc: datacenter.value })
  return (await (await request('PUT', path, value)).text()).trim() === 'true'
}

/** Undefined when the key is gone. Read from the response text, since `JSON.parse` would round a 64-bit number. */
async function flagsOf(name: string): Promise<string | undefined> {
  try {
    const response = await request('GET', withQuery(`/v1/kv/${pathOf(name)}`, { dc: datacenter.value }))
    return /[{,]\s*"Flags":\s*(\d+)/.exec(await response.text())?.[1]
  } catch (error) {
    if (error instanceof ApiError && error.status === 404) return undefined
    throw error
  }
}
