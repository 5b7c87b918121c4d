import { validateHeaderName, validateHeaderValue } from 'node:http'
import type { Settings } from '../../config/index.js'
import type { HeaderList } from '../header-list.js'

// Headers that control message framing or that each response sets itself.
const reserved = new Set([
  'connection',
  'content-encoding',
  'content-length',
  'content-type',
  'date',
  'keep-alive',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'vary',
])

/**
 * Returns the headers for every response, and the configured `response_headers` that were rejected because they are
 * invalid or reserved.
 */
export function commonHeaders(settings: Settings): {
  readonly headers: HeaderList
  readonly rejected: readonly string[]
} {
  const headers: string[] = []
  const rejected: string[] = []
  for (const [name, value] of Object.entries(settings.http.responseHeaders)) {
    if (isSendable(name, value)) headers.push(name, value)
    else rejected.push(name)
  }
  headers.push('Vary', 'Accept-Encoding', 'X-Consul-Default-Acl-Policy', settings.acl.defaultPolicy)
  if (settings.translateWanAddrs) headers.push('X-Consul-Translate-Addresses', 'true')
  return { headers, rejected }
}

function isSendable(name: string, value: string): boolean {
  if (reserved.has(name.toLowerCase())) return false
  try {
    validateHeaderName(name)
    validateHeaderValue(name, value)
    return true
  } catch {
    return false
  }
}
