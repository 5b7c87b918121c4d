import { isIPv6 } from 'node:net'

/**
 * A parsed http or https URL. `host` is the host to connect to: without brackets and with any IPv6 zone, which a URL
 * object cannot represent.
 */
export interface HttpUrl {
  readonly url: URL
  readonly host: string
}

/** Captures the scheme (optional if there is a base), the user info, the host with port, and the rest. */
const parts = /^(?:(https?):)?\/\/((?:[^/?#]*@)?)([^/?#]*)(.*)$/is

/**
 * Parses an http or https URL, relative to `base` if given. Like Go's client, and therefore Consul's checks, it also
 * accepts an IPv4 address or name in brackets, an IPv6 zone (`[fe80::1%25eth0]`), and a port without a host
 * (localhost). Returns undefined for anything else.
 */
export function readHttpUrl(text: string, base?: HttpUrl): HttpUrl | undefined {
  const match = parts.exec(text)
  if (match === null) return relative(text, base)
  const [, scheme = base?.url.protocol.slice(0, -1), user = '', hostAndPort = '', rest = ''] = match
  const parsedHost = readHostAndPort(hostAndPort)
  const href = `${scheme ?? ''}://${user}${parsedHost?.normalized ?? ''}${rest}`
  if (scheme === undefined || parsedHost === undefined || !URL.canParse(href)) return undefined
  const url = new URL(href)
  return { url, host: `${bareHost(url)}${parsedHost.zone}` }
}

/** Whether two URLs have the same scheme, host and port, so that data meant for one may be sent to the other. */
export const isSameOrigin = (a: HttpUrl, b: HttpUrl): boolean =>
  a.url.origin === b.url.origin && a.host.toLowerCase() === b.host.toLowerCase()

/** Returns the URL's port. `URL` drops one that is the scheme's default, so no other default may fill the gap. */
export const portOf = ({ url }: Pick<HttpUrl, 'url'>): number =>
  url.port !== '' ? Number(url.port) : url.protocol === 'http:' ? 80 : 443

/** Resolves a reference without an authority, such as a path or a query. */
function relative(text: string, base: HttpUrl | undefined): HttpUrl | undefined {
  if (base === undefined || !URL.canParse(text, base.url.href)) return undefined
  const url = new URL(text, base.url)
  return url.origin === base.url.origin ? { url, host: base.host } : undefined
}

/** Returns the host and port in a form that URL objects accept, and the zone including its `%` ('' if none). */
function readHostAndPort(text: string): { readonly normalized: string; readonly zone: string } | undefined {
  if (text.startsWith(':')) return { normalized: `localhost${text}`, zone: '' }
  const [, inner, port = ''] = /^\[([^\]]+)\](:\d*)?$/.exec(text) ?? []
  if (inner === undefined) return text === '' ? undefined : { normalized: text, zone: '' }
  const [, address = '', zone = ''] = /^([^%]*)(?:%25|%)?(.*)$/.exec(inner) ?? []
  if (isIPv6(address)) return { normalized: `[${address}]${port}`, zone: zone === '' ? '' : `%${zone}` }
  return inner.includes(':') ? undefined : { normalized: `${inner}${port}`, zone: '' }
}

/** The host without the brackets of an IPv6 address. */
export const bareHost = ({ hostname }: URL): string => hostname.replace(/^\[|\]$/g, '')
