import type { TLSSocket } from 'node:tls'
import type { buildConnector } from 'undici'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { addressOf } from '../../lib/http/connector.js'
import { dial, startTls, type DialTls } from '../../lib/net/dial.js'
import { hostPort, type HostPort } from '../../lib/net/host-port.js'
import type { AgentIdentity, Trusted } from '../../lib/tls/index.js'

/** This agent's identity and the peers it accepts, so that requests for servers reach only servers. */
export interface RpcSecurity {
  readonly identity: AgentIdentity
  readonly trusted: Trusted
}

interface SecureConnectorDeps extends RpcSecurity {
  /** TCP connect timeout in milliseconds. */
  readonly timeout: number
  readonly clock: Clock
}

/** TLS handshake timeout. It is generous because early retries would add load to a busy peer. */
const handshakeTimeoutMs = 10_000

/** Returns an undici connector that opens mutually authenticated TLS connections to other agents. */
export const secureConnector =
  (deps: SecureConnectorDeps): buildConnector.connector =>
  (options, callback) => {
    const to = addressOf(options)
    // With `auto_encrypt`, this agent may have to fetch its certificate first.
    const preparing = deps.identity.prepare?.(hostPort(to.host, to.port))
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
  to: HostPort,
  callback: buildConnector.Callback,
): void {
  let isSettled = false
  let socket: TLSSocket | undefined
  const fail = (error: Error): void => {
    timer.cancel()
    if (socket?.writableEnded !== true) hangUp()
    if (isSettled) return
    isSettled = true
    callback(error, null)
  }
  const failAfter = (ms: number, step: string): Timer =>
    clock.after(ms, () => {
      fail(new MusterError('CLUSTER_TIMEOUT', `no ${step} within ${ms} ms`))
    })
  const verify = (secure: TLSSocket): void => {
    try {
      identity.peerOf(secure, trusted, 'called')
    } catch (error) {
      // Flush the rest of the handshake so that the peer can log who connected.
      secure.end(() => secure.destroy())
      fail(asError(error))
      return
    }
    timer.cancel()
    if (isSettled) return
    isSettled = true
    callback(null, secure)
  }
  let timer = failAfter(timeout, 'connection')
  const hangUp = dial(to, outcome => {
    try {
      if (outcome instanceof Error) throw outcome
      timer.cancel()
      timer = failAfter(handshakeTimeoutMs, 'handshake')
      const secure = (socket = startTls(outcome.setKeepAlive(true), to.host, tlsOptions(identity, trusted)))
      secure.on('error', (error: Error) => {
        fail(isNoTls(error) ? noTls(error, identity) : error)
      })
      secure.once('secureConnect', () => {
        verify(secure)
      })
    } catch (error) {
      fail(asError(error))
    }
  })
}

const tlsOptions = (identity: AgentIdentity, trusted: Trusted): DialTls => ({
  secureContext: identity.context(trusted),
  // Without SNI, the peer presents the certificate that it derives from the encryption key.
  serverName: identity.serverName,
  sendsName: identity.serverName !== undefined,
  // `peerOf` verifies the peer instead, because it can report why verification failed.
  rejectUnauthorized: false,
  // An agent may be reachable at addresses that it does not know about.
  checkServerIdentity: () => undefined,
})

const asError = (error: unknown): Error => (error instanceof Error ? error : new Error(String(error)))

/**
 * Matches the handshake errors seen when the peer responds in plaintext, disconnects on TLS data or has no certificate.
 */
const isNoTls = ({ code = '', message }: NodeJS.ErrnoException): boolean =>
  // OpenSSL 3.2 renamed SSLV3_ALERT to SSL/TLS_ALERT.
  /^ERR_SSL_(?:WRONG_VERSION_NUMBER|.*_ALERT_HANDSHAKE_FAILURE)$/.test(code)
  || (code === 'ECONNRESET' && message.includes('before secure TLS'))

const noTls = (cause: Error, { serverName }: AgentIdentity): MusterError =>
  serverName === undefined
    ? new MusterError('PEER_CLEAR_TEXT', 'it ended the handshake: it may have no encryption key', {
        cause,
        hint: 'configure it with the same "encrypt" key as this agent; until all agents have the key, set encrypt_verify_incoming and encrypt_verify_outgoing to false',
      })
    : new MusterError('PEER_CLEAR_TEXT', 'it ended the handshake: it may have no certificate', {
        cause,
        hint: 'configure it with "cert_file" and "key_file"; until all agents have them, do not set "verify_outgoing"',
      })
