import { createSocket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import { LightSignal } from '../../../lib/async/light-signal.js'
import { wildcardAddresses } from '../../../lib/net/dial.js'
import { isIpv6Wildcard } from '../../../lib/net/listen.js'
import type { HostPort } from '../../../lib/net/host-port.js'
import { resolveHost } from '../../../lib/net/host-resolver.js'
import { udpSelfConnectionError } from '../../../lib/net/self-connection.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { dialError } from '../../../lib/net/dial-error.js'
import type { PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { platform, supports } from '../../../lib/platform/index.js'
import { critical } from '../../results.js'

/**
 * Sends one datagram. A reply is passing, and so is a timeout, because many UDP services ignore input they do not
 * understand. A closed port (ICMP, reported as connection refused) is critical.
 */
export const udp: PolledKind<'udp'> = {
  type: 'udp',
  async run(options, { signal }) {
    const endpoint = await readAddress(options.address, 'udp')
    if (typeof endpoint === 'string') return critical(endpoint)
    const probe: Probe = { closed: new LightSignal(), timeoutMs: options.timeout, isSent: false }
    const outcome = await withDeadline<{ error?: unknown }>(signal, options.timeout, done => {
      probeHost(endpoint, probe).then(done, (error: unknown) => {
        done({ error })
      })
      return () => {
        probe.closed.abort()
      }
    })
    if (outcome !== 'timeout' && outcome !== 'aborted' && 'error' in outcome)
      return critical(dialError('udp', options.address, outcome.error))
    if (!probe.isSent && outcome === 'timeout')
      return critical(`dial udp ${options.address}: name resolution timed out`)
    if (outcome === 'timeout' && !supports('udp-error'))
      return {
        status: 'warning',
        output: `UDP connect ${options.address}: no reply, and a closed port cannot be detected on ${platform.name}; use a script check`,
      }
    return { status: 'passing', output: `UDP connect ${options.address}: Success` }
  },
}

interface Probe {
  readonly closed: LightSignal
  readonly timeoutMs: number
  isSent: boolean
}

/**
 * Probes the first address that this machine has a route to. A closed port is final, since silence at another address
 * would pass; only the two addresses of `::` are both local.
 */
async function probeHost({ host, port }: HostPort, probe: Probe): Promise<{ error?: unknown }> {
  const isWildcard = isIpv6Wildcard(host)
  const addresses = isWildcard
    ? wildcardAddresses
    : (await resolveHost(host, { signal: probe.closed, timeoutMs: probe.timeoutMs })).map(({ address }) => address)
  let error: Error | undefined
  for (const address of addresses) {
    if (probe.closed.aborted) break
    error = await probeAddress({ host: address, port }, probe)
    if (error === undefined) return {}
    if (probe.isSent && !isWildcard) break
  }
  return { error }
}

/** Resolves with undefined after a reply. */
const probeAddress = ({ host, port }: HostPort, probe: Probe): Promise<Error | undefined> =>
  new Promise(resolve => {
    const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
    probe.closed.addEventListener('abort', () => socket.close())
    socket.on('error', resolve)
    socket.on('message', () => {
      resolve(undefined)
    })
    // Only a connected socket receives the ICMP error of a closed port.
    socket.once('connect', () => {
      if (probe.closed.aborted) return
      const closedPort = udpSelfConnectionError(socket)
      if (closedPort !== undefined) {
        probe.isSent = true
        resolve(closedPort)
        return
      }
      socket.send('\n', error => {
        if (error === null) probe.isSent = true
        else resolve(error)
      })
    })
    socket.connect(port, host)
  })
