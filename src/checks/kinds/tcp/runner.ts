import { connect, isIP, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import type { HostPort } from '../../../lib/net/host-port.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { dialError } from '../../../lib/net/dial-error.js'
import { dialTarget, expectedName } from '../../dial-target.js'
import { Dialers } from '../../dialers.js'
import type { CheckTls, PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'

const dialers = new Dialers()

type Options = Parameters<PolledKind<'tcp'>['run']>[0]

/** Passes if a connection, or with TLS a handshake, succeeds. Tries both IPv4 and IPv6 addresses of a name. */
export const tcp: PolledKind<'tcp'> = {
  type: 'tcp',
  async run(options, { signal, tls }) {
    const at = await readAddress(options.address, 'tcp')
    if (typeof at === 'string') return { status: 'critical', output: at }
    const ended = await withDeadline<{ error?: unknown }>(signal, options.timeout, done => {
      const connected = (error?: unknown): void => {
        done(error === undefined ? {} : { error })
      }
      if (!options.useTls && isIP(at.host) !== 0) return dialers.dial(dialTarget(at, options.timeout), connected)
      const socket = open(options, at, tls)
      socket.once(options.useTls ? 'secureConnect' : 'connect', () => {
        connected()
      })
      socket.on('error', connected)
      return () => {
        socket.destroy()
      }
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

function open(options: Options, at: HostPort, { context, serverName }: CheckTls): Socket {
  const target = dialTarget(at, options.timeout)
  if (!options.useTls) return connect(target)
  return connectTls({
    ...target,
    secureContext: context(),
    servername: expectedName(options.tlsServerName || serverName(), at.host),
    rejectUnauthorized: !options.tlsSkipVerify,
  })
}
