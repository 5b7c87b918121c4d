import { isIP } from 'node:net'
import type { HostPort } from '../lib/net/host-port.js'
import { lookUp } from '../lib/net/host-resolver.js'

/** Returns connect options that try both IPv4 and IPv6 addresses of a name. `timeout` is the total in milliseconds. */
export const dialTarget = ({ host, port }: HostPort, timeout: number) => ({
  host,
  port,
  lookup: lookUp,
  autoSelectFamily: true,
  autoSelectFamilyAttemptTimeout: Math.max(250, Math.floor(timeout / 3)),
})

/** Returns the TLS server name: the configured one, or else the host unless it is an IP address. */
export const expectedName = (given: string, host: string): string =>
  given !== '' ? given : isIP(host) === 0 ? host : ''
