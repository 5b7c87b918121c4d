/** Where an agent listens. */
export interface AgentAddress {
  readonly url: URL
  /** If set, requests go to this Unix socket, and `url` only supplies the `Host` header. */
  readonly socketPath?: string
  /** The address for messages, without a password. */
  readonly label: string
}

export const defaultAddress = '127.0.0.1:8500'

/**
 * Parses the forms that the CLI accepts.
 * @throws TypeError, which does not quote the address because it may contain a password
 */
export function parseAddress(address: string): AgentAddress {
  const socketPath = /^unix:\/\/(.+)/.exec(address)?.[1]
  if (socketPath !== undefined) return { url: new URL('http://localhost'), socketPath, label: address }
  // Brackets may hold an IPv4 address too, so that `[$(HOST_IP)]:8500` works for both families.
  const plain = address.trim().replace(/\[([\d.]+)\]/, '$1')
  const text = plain.includes(':/') ? plain : `http://${plain}`
  // A URL parser would read the first folder of a bare path as a host.
  if (!/^https?:\/\/[^/.]/i.test(text) || !URL.canParse(text))
    throw new TypeError(
      'the agent address ("address" or CONSUL_HTTP_ADDR) must be host:port, http(s)://host:port or unix:///path',
    )
  const url = new URL(text)
  return { url, label: url.origin }
}
