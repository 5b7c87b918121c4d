import { connect, type ClientHttp2Session } from 'node:http2'
import { dial } from '../../../lib/net/dial.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { networkReason } from '../../../lib/net/dial-error.js'
import { checkTls } from '../../check-tls.js'
import type { CheckResult, PolledKind } from '../../types.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { critical, timeoutText } from '../../results.js'

/** Passes if an HTTP/2 server acknowledges a PING frame. */
export const h2ping: PolledKind<'h2ping'> = {
  type: 'h2ping',
  async run(options, { signal, tls }) {
    const endpoint = await readAddress(options.address, 'tcp')
    if (typeof endpoint === 'string') return critical(endpoint)
    let connected = false
    const outcome = await withDeadline<CheckResult>(signal, options.timeout, done => {
      let session: ClientHttp2Session | undefined
      const onError = (error: unknown): void => {
        const prefix = connected ? 'Failed to send HTTP2 ping' : `Failed to dial to ${options.address}`
        done(critical(`${prefix}: ${networkReason(error)}`))
      }
      const disconnect = dial(
        { ...endpoint, timeoutMs: options.timeout, tls: options.useTls ? checkTls(options, tls, 'h2') : undefined },
        socket => {
          if (socket instanceof Error) {
            onError(socket)
            return
          }
          // The URL is a placeholder, since a ping sends no `:authority`.
          session = connect('http://localhost', { createConnection: () => socket })
          session.on('error', onError)
          session.on('close', () => {
            onError(new Error('the server closed the connection'))
          })
          // Wait for the server's SETTINGS frame, which proves that it speaks HTTP/2.
          session.once('remoteSettings', () => {
            connected = true
            session?.ping(error => {
              if (error === null) done({ status: 'passing', output: 'HTTP2 ping was successful' })
              else onError(error)
            })
          })
        },
      )
      return () => {
        session?.destroy()
        disconnect()
      }
    })
    if (outcome !== 'timeout' && outcome !== 'aborted') return outcome
    const phase = connected ? 'waiting for the ping response of' : 'connecting to'
    return critical(`timed out after ${timeoutText(options)} ${phase} ${options.address}`)
  },
}
