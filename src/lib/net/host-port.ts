export interface HostPort {
  readonly host: string
  readonly port: number
}

/** An unresolved address. A port given as a service name must be looked up; see `service-ports.ts`. */
export interface UnresolvedAddress {
  readonly host: string
  readonly port: number | string
}

const inBrackets = /^\[([^\]]*)\]:([^:[\]]+)$/
const plain = /^([^:[\]\s]*):([^:[\]]+)$/
/** Letters, digits and hyphens (RFC 6335, 5.1), plus the `_ + . *` found in /etc/services. */
const serviceName = /^(?=.*[a-z])[a-z0-9][a-z0-9_+.*-]*$/i

/**
 * Parses `host:port`, `[host]:port` or `:port` (localhost) as Go's dialer does. Brackets may contain an IPv6 address
 * with an optional zone, an IPv4 address or a name. The port may be a service name. Returns undefined for anything
 * else, such as a missing port.
 */
export function splitHostPort(address: string): UnresolvedAddress | undefined {
  const [, rawHost, port = ''] = inBrackets.exec(address) ?? plain.exec(address) ?? []
  if (rawHost === undefined) return undefined
  const host = rawHost === '' ? 'localhost' : rawHost
  if (serviceName.test(port)) return { host, port: port.toLowerCase() }
  const number = /^\+?\d+$/.test(port) ? Number(port) : 0
  return number < 1 || number > 65_535 ? undefined : { host, port: number }
}

/** Puts brackets around an IPv6 address, for use before `:port`. */
export const bracketed = (host: string): string => (host.includes(':') ? `[${host}]` : host)

/** `host:port`, with brackets around an IPv6 address. */
export const hostPort = (host: string, port: number): string => `${bracketed(host)}:${port}`

/** `host`, `host:port`, `[v6]:port` or a bare IPv6 address; undefined for anything else. */
export function parseHostPort(text: string, defaultPort: number): HostPort | undefined {
  const bracketed = /^\[([^\]]+)\](?::(\d{1,5}))?$/.exec(text)
  const plain = bracketed ?? /^([^\s:/[\]]+)(?::(\d{1,5}))?$/.exec(text)
  if (plain === null)
    return /^[0-9a-f:.]+$/i.test(text) && /::|^(?:\w{1,4}:){7}\w{1,4}$/.test(text)
      ? { host: text, port: defaultPort }
      : undefined
  const port = plain[2] === undefined ? defaultPort : Number(plain[2])
  return port > 0 && port < 65536 ? { host: plain[1] ?? '', port } : undefined
}
