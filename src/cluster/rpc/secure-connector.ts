import { connect } from 'node:tls'
import type { buildConnector } from 'undici'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { hostPort } from '../../lib/net/host-port.js'
import type { AgentIdentity, Trusted } from '../../lib/tls/index.js'

/** This agent's identity and the peers it accepts, so that requests for servers reach only servers. */
export interface Secured {
  readonly identity: AgentIdentity
  readonly trusted: Trusted
}

interface SecureConnectorDeps extends Secured {
  /** TCP connect timeout in milliseconds. */
  readonly timeout: number
  readonly clock: Clock
}

/** TLS handshake timeout. It is generous because early retries would add load to a busy peer. */
const handshakeTimeoutMs = 10_000

/** Creates mutually authenticated TLS connections. */
export const secureConnector =
  (deps: SecureConnectorDeps): buildConnector.connector =>
  (to, callback) => {
    const preparing = deps.identity.prepare?.(hostPort(to.hostname, Number(to.port)))
    if (preparing === undefined) open(deps, to, callback)
    else
      preparing.then(
        () => {
          open(deps, to, callback)
        },
        (error: unknown) => {
          callback(asError(error), null)
        },
      )
  }

function open(
  { identity, trusted, timeout, clock }: SecureConnectorDeps,
  { hostname, port }: buildConnector.Options,
  callback: buildConnector.Callback,
): void {
  let over = false
  const fail = (error: Error): void => {
    timer.cancel()
    if (!socket.writableEnded) socket.destroy()
    if (over) return
    over = true
    callback(error, null)
  }
  const socket = connect({
    host: hostname,
    port: Number(port),
    secureContext: identity.context(trusted),
    ...(identity.callsFor !== undefined && { servername: identity.callsFor }),
    // `peerOf` verifies the peer instead, because it can report why verification failed.
    rejectUnauthorized: false,
    // An agent may be reachable at addresses that it does not know about.
    checkServerIdentity: () => undefined,
  })
  const failAfter = (ms: number, what: string): Timer =>
    clock.after(ms, () => {
      fail(new MusterError('CLUSTER_TIMEOUT', `no ${what} within ${ms} ms`))
    })
  let timer = failAfter(timeout, 'connection')
  socket.once('connect', () => {
    timer.cancel()
    if (!over) timer = failAfter(handshakeTimeoutMs, 'handshake')
  })
  socket.setNoDelay(true)
  socket.setKeepAlive(true)
  socket.on('error', (error: Error) => {
    fail(isNoTls(error) ? noTls(error, identity) : error)
  })
  socket.once('secureConnect', () => {
    try {
      identity.peerOf(socket, trusted, 'called')
    } catch (error) {
      // Flush the rest of the handshake so that the peer can log who connected.
      socket.end(() => socket.destroy())
      fail(asError(error))
      return
    }
    timer.cancel()
    if (over) return
    over = true
    callback(null, socket)
  })
}

const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)))

/**
 * Matches the handshake errors seen when the peer responds in plaintext, disconnects on TLS data or has no certificate.
 */
const isNoTls = ({ code = '', message }: NodeJS.ErrnoException): boolean =>
  // OpenSSL 3.2 renamed SSLV3_ALERT to SSL/TLS_ALERT.
  /^ERR_SSL_(?:WRONG_VERSION_NUMBER|.*_ALERT_HANDSHAKE_FAILURE)$/.test(code)
  || (code === 'ECONNRESET' && message.includes('before secure TLS'))

const noTls = (cause: Error, { callsFor }: AgentIdentity): MusterError =>
  callsFor === undefined
    ? new MusterError('PEER_CLEAR_TEXT', 'it ended the handshake: it may have no encryption key', {
        cause,
        hint: 'configure it with the same "encrypt" key as this agent; until all agents have the key, set encrypt_verify_incoming and encrypt_verify_outgoing to false',
      })
    : new MusterError('PEER_CLEAR_TEXT', 'it ended the handshake: it may have no certificate', {
        cause,
        hint: 'configure it with "cert_file" and "key_file"; until all agents have them, do not set "verify_outgoing"',
      })
