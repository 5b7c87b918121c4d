import { isIP } from 'node:net'
import { dial } from '../../../lib/net/dial.js'
import { isIpv6Wildcard } from '../../../lib/net/listen.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { dialError } from '../../../lib/net/dial-error.js'
import { checkTls } from '../../check-tls.js'
import { DialerPool } from '../../dialers.js'
import type { PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { critical, dialTimedOut } from '../../results.js'

const dialers = new DialerPool()

/** Passes if a connection, or with TLS a handshake, succeeds. */
export const tcp: PolledKind<'tcp'> = {
  type: 'tcp',
  async run(options, { signal, tls }) {
    const endpoint = await readAddress(options.address, 'tcp')
    if (typeof endpoint === 'string') return critical(endpoint)
    const result = await withDeadline<{ error?: unknown }>(signal, options.timeout, done => {
      const connected = (outcome?: unknown): void => {
        done(outcome instanceof Error ? { error: outcome } : {})
      }
      const hasOneAddress = isIP(endpoint.host) !== 0 && !isIpv6Wildcard(endpoint.host)
      if (!options.useTls && hasOneAddress) return dialers.dial(endpoint, connected)
      return dial(
        { ...endpoint, timeoutMs: options.timeout, tls: options.useTls ? checkTls(options, tls) : undefined },
        connected,
      )
    })
    if (result === 'timeout' || result === 'aborted') return dialTimedOut(options)
    if ('error' in result) return critical(dialError('tcp', options.address, result.error))
    return { status: 'passing', output: `TCP connect ${options.address}: Success` }
  },
}
