import { connect, type ClientHttp2Session } from 'node:http2'
import { formatDuration, milliseconds } from '../../../lib/time/duration.js'
import { dial } from '../../../lib/net/dial.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { networkReason } from '../../../lib/net/dial-error.js'
import { checkTls, dialTarget } from '../../dial-target.js'
import type { CheckResult, PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'

/** Passes if an HTTP/2 server acknowledges a PING frame. */
export const h2ping: PolledKind<'h2ping'> = {
  type: 'h2ping',
  async run(options, { signal, tls }) {
    const at = await readAddress(options.address, 'tcp')
    if (typeof at === 'string') return { status: 'critical', output: at }
    let connected = false
    const ended = await withDeadline<CheckResult>(signal, options.timeout, done => {
      let session: ClientHttp2Session | undefined
      const failed = (error: unknown): void => {
        const what = connected ? 'Failed to send HTTP2 ping' : `Failed to dial to ${options.address}`
        done({ status: 'critical', output: `${what}: ${networkReason(error)}` })
      }
      const hangUp = dial(dialTarget(at, options.useTls ? checkTls(options, tls, 'h2') : undefined), socket => {
        if (socket instanceof Error) {
          failed(socket)
          return
        }
        // The URL is a placeholder, since a ping sends no `:authority`.
        session = connect('http://localhost', { createConnection: () => socket })
        session.on('error', failed)
        session.on('close', () => {
          failed(new Error('the server closed the connection'))
        })
        // Wait for the server's SETTINGS frame, which proves that it speaks HTTP/2.
        session.once('remoteSettings', () => {
          connected = true
          session?.ping(error => {
            if (error === null) done({ status: 'passing', output: 'HTTP2 ping was successful' })
            else failed(error)
          })
        })
      })
      return () => {
        session?.destroy()
        hangUp()
      }
    })
    if (ended !== 'timeout' && ended !== 'aborted') return ended
    const doing = connected ? 'waiting for the ping response of' : 'connecting to'
    return {
      status: 'critical',
      output: `timed out after ${formatDuration(milliseconds(options.timeout))} ${doing} ${options.address}`,
    }
  },
}
