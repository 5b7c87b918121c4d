import { connect } from 'node:tls'
import type { buildConnector } from 'undici'
import type { Clock, Timer } from '../common/clock.js'
import { MusterError } from '../common/errors.js'
import { hostPort } from '../common/host-port.js'
import type { AgentIdentity, Trusted } from '../tls/index.js'

/** Who calls, and whom: what is meant for servers gets to nobody else. */
export interface Secured {
  readonly identity: AgentIdentity
  readonly trusted: Trusted
}

interface SecureConnectorParts extends Secured {
  /** Milliseconds until the other agent's machine has to answer. */
  readonly timeout: number
  readonly clock: Clock
}

/**
 * Milliseconds for the handshake with a machine that has answered. One that is busy would only get more to do if
 * callers gave up early and began again.
 */
const handshakeTimeoutMs = 10_000

/** Makes connections over which this agent and another one have proved themselves to each other. */
export const secureConnector =
  (parts: SecureConnectorParts): buildConnector.connector =>
  (to, callback) => {
    const preparing = parts.identity.prepare?.(hostPort(to.hostname, Number(to.port)))
    if (preparing === undefined) open(parts, to, callback)
    else
      preparing.then(
        () => {
          open(parts, to, callback)
        },
        (error: unknown) => {
          callback(asError(error), null)
        },
      )
  }

function open(
  { identity, trusted, timeout, clock }: SecureConnectorParts,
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
    // It is peerOf that takes the other agent or does not: it can say why.
    rejectUnauthorized: false,
    // An agent may be reached at other addresses than it knows of.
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
      // What is under way still gets there: the other agent learns whom it had to do with, and can log it.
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
 * Codes with which a handshake ends where the other side answers in the clear, hangs up on what it cannot read, or has
 * no certificate.
 */
const isNoTls = ({ code = '', message }: NodeJS.ErrnoException): boolean =>
  ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE'].includes(code)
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
