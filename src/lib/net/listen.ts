import { once } from 'node:events'
import { isIP, type Server, type Socket } from 'node:net'
import { errorCode } from '../errors.js'

/** Whether a listen address stands for all addresses. `::` includes those of IPv4. */
export const isWildcard = (address: string): boolean => address === '0.0.0.0' || address === '::'

/** `::`, in any spelling. */
export const isIpv6Wildcard = (host: string): boolean => /^[0:]+$/.test(host) && isIP(host) === 6

/** Calls `bind` with the address, and again with `0.0.0.0` in place of `::` if the system has no IPv6. */
export async function withIpv4Fallback<T>(address: string, bind: (address: string) => Promise<T>): Promise<T> {
  try {
    return await bind(address)
  } catch (error) {
    if (address !== '::' || errorCode(error) !== 'EAFNOSUPPORT') throw error
    return bind('0.0.0.0')
  }
}

/** Starts a server on an IP address. Rejects with the system error. */
export async function listenTcp(server: Server, address: string, port: number, backlog?: number): Promise<void> {
  await withIpv4Fallback(address, host => once(server.listen({ host, port, backlog }), 'listening'))
}

const mappedPrefix = '::ffff:'

/**
 * Returns the peer's IP address; undefined on a Unix socket. A listener on `::` sees an IPv4 peer as
 * `::ffff:10.0.0.1`, which this turns into `10.0.0.1`.
 */
export function peerAddress(socket: Pick<Socket, 'remoteAddress'>): string | undefined {
  // eslint-disable-next-line no-restricted-properties
  const address = socket.remoteAddress
  return address?.startsWith(mappedPrefix) === true && address.includes('.')
    ? address.slice(mappedPrefix.length)
    : address
}

export const isLoopback = (address: string): boolean => address === '::1' || address.startsWith('127.')
