import type { buildConnector } from 'undici'
import { dial, type DialTls } from '../net/dial.js'
import { hostPort, type HostPort } from '../net/host-port.js'

/** The idle time of a connection before TCP probes its peer, as with undici's own connector. */
const keepAliveMs = 60_000

/** The address that undici wants a connection to. It passes no port if that is the scheme's default. */
export const addressOf = ({ hostname, port, protocol }: buildConnector.Options): HostPort => ({
  host: hostname,
  port: Number(port) || (protocol === 'https:' ? 443 : 80),
})

/** Makes undici connect with {@link dial}. `tls` applies to https URLs. */
export const connector =
  (tls: DialTls = {}, timeoutMs = 10_000): buildConnector.connector =>
  (to, done) => {
    const at = addressOf(to)
    const secure = { serverName: to.servername ?? '', ALPNProtocols: ['http/1.1'], ...tls }
    const timer = setTimeout(() => {
      cancel()
      const message = `no connection to ${hostPort(at.host, at.port)} within ${timeoutMs} ms`
      done(Object.assign(new Error(message), { code: 'ETIMEDOUT' }), null)
    }, timeoutMs).unref()
    const cancel = dial({ ...at, timeoutMs, tls: to.protocol === 'https:' ? secure : undefined }, outcome => {
      clearTimeout(timer)
      if (outcome instanceof Error) done(outcome, null)
      else done(null, outcome.setKeepAlive(true, keepAliveMs))
    })
  }
