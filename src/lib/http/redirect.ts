import { errorCode } from '../errors.js'
import { isSecretName, lookupSecretWords } from '../text/secret-words.js'
import { urlPasswords } from '../text/url-passwords.js'
import { escapeHeaderUrl } from './header-text.js'
import { isSameOrigin, readHttpUrl, type HttpUrl } from './http-url.js'

/** One request in a redirect chain. Header names are lowercase. */
export interface Hop {
  readonly url: HttpUrl
  readonly method: string
  readonly headers: Readonly<Record<string, string | string[]>>
  readonly body: string
}

/** The same limit as in Go's client. */
export const maxRedirects = 10

/** Besides those with a secret name, these headers are not sent to another origin, since they belong to a login. */
const loginHeader = new RegExp(`${lookupSecretWords}|auth|jwt|passphrase|session|signature`)

/** Headers that are dropped along with the body. */
const describesBody = new Set([
  'content-length',
  'content-type',
  'content-encoding',
  'content-language',
  'transfer-encoding',
])

/**
 * Returns the next request after a redirect, or undefined if the response is final. 301, 302 and 303 turn anything but
 * HEAD into a GET without a body; 307 and 308 repeat the request (RFC 9110, 15.4).
 *
 * Stricter than Go's client: secret headers are dropped when the origin (scheme, host, port) changes and are not
 * restored on a redirect back. A 307 or 308 that would send a body or an unsafe method to another origin is not
 * followed.
 * @throws Error if the location is not an http or https URL
 */
export function afterRedirect(hop: Hop, status: number, location: string | undefined): Hop | undefined {
  if (location === undefined || ![301, 302, 303, 307, 308].includes(status)) return undefined
  const url = target(escapeHeaderUrl(location), hop.url)
  const repeat = status === 307 || status === 308
  const sameOrigin = isSameOrigin(url, hop.url)
  const isRead = hop.method === 'GET' || hop.method === 'HEAD'
  if (repeat && !sameOrigin && !(isRead && hop.body === '')) return undefined
  // A Host header applies only to its original address, so it is kept only for relative locations.
  const absolute = /^([a-z][a-z0-9+.-]*:)?\/\//i.test(location)
  const headers = Object.fromEntries(
    Object.entries(hop.headers).filter(([name]) => {
      if (isConfidential(name)) return sameOrigin
      if (name === 'host') return !absolute
      return repeat || !describesBody.has(name)
    }),
  )
  return { url, method: repeat || hop.method === 'HEAD' ? hop.method : 'GET', headers, body: repeat ? hop.body : '' }
}

const isConfidential = (name: string): boolean => isSecretName(name) || loginHeader.test(name)

/** Parses an http or https URL, relative to `base` if given. Throws a user-facing error if it is invalid. */
export function target(text: string, base?: HttpUrl): HttpUrl {
  const url = readHttpUrl(text, base)
  if (url !== undefined) return url
  const protocol = URL.canParse(text) ? new URL(text).protocol : 'http:'
  throw new Error(
    /^https?:$/.test(protocol)
      ? `"${redactUrl(text)}" is not a URL`
      : `unsupported protocol scheme "${protocol.slice(0, -1)}"`,
  )
}

/** In a text that is one URL, blanks and quotes do not end the password. */
const passwordIn = (url: string) => (url.includes('@') ? urlPasswords(url.replace(/[\s"']/g, '_'))[0] : undefined)

export function redactUrl(text: string): string {
  const span = passwordIn(text)
  return span === undefined ? text : `${text.slice(0, span[0])}xxxxx${text.slice(span[1])}`
}

/**
 * Describes a failed request without its host, if that may be a part of the password, as in `user:a@b/c@host`.
 * Returns undefined for any other URL.
 */
export function errorWithoutHost(url: string, error: unknown): string | undefined {
  const span = passwordIn(url)
  return span === undefined || !/[/?#\\]/.test(url.slice(...span))
    ? undefined
    : `${errorCode(error) ?? 'the request failed'}; in a password, write "/" as %2F, "?" as %3F and "#" as %23`
}
