import { isIP } from 'node:net'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import { dial } from '../../../lib/net/dial.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { dialError } from '../../../lib/net/dial-error.js'
import { checkTls, dialTarget } from '../../dial-target.js'
import { Dialers } from '../../dialers.js'
import type { PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'

const dialers = new Dialers()

/** Passes if a connection, or with TLS a handshake, succeeds. */
export const tcp: PolledKind<'tcp'> = {
  type: 'tcp',
  async run(options, { signal, tls }) {
    const at = await readAddress(options.address, 'tcp')
    if (typeof at === 'string') return { status: 'critical', output: at }
    const ended = await withDeadline<{ error?: unknown }>(signal, options.timeout, done => {
      const connected = (outcome?: unknown): void => {
        done(outcome instanceof Error ? { error: outcome } : {})
      }
      if (!options.useTls && isIP(at.host) !== 0) return dialers.dial(at, connected)
      return dial(dialTarget(at, options.useTls ? checkTls(options, tls) : undefined), connected)
    })
    if (ended === 'timeout' || ended === 'aborted') {
      return {
        status: 'critical',
        output: `dial tcp ${options.address}: timed out after ${formatDuration(milliseconds(options.timeout))}`,
      }
    }
    if ('error' in ended) return { status: 'critical', output: dialError('tcp', options.address, ended.error) }
    return { status: 'passing', output: `TCP connect ${options.address}: Success` }
  },
}
