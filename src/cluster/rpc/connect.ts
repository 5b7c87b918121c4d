import type { Socket } from 'node:net'
import { afterInput } from '../../lib/async/after-input.js'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { dial, startTls, type DialTls } from '../../lib/net/dial.js'
import { hostPort, parseHostPort, type HostPort } from '../../lib/net/host-port.js'
import type { AgentIdentity, Trusted } from '../../lib/tls/index.js'
import type { Timings } from '../timings.js'
import { unpinned } from './pinned-address.js'
import { requestUpgrade } from './multiplex/upgrade.js'
import { multiplexProtocol, outdatedError } from './protocol.js'

/** This agent's identity and the peers it accepts, so that requests for servers reach only servers. */
export interface RpcSecurity {
  readonly identity: AgentIdentity
  readonly trusted: Trusted
}

export interface ConnectDeps {
  readonly clock: Clock
  /** Absent for plaintext. */
  readonly secured?: RpcSecurity | undefined
}

type Timeouts = Pick<Timings, 'connectMs' | 'patienceMs'>

/** @param isAccepted whether the peer's host has accepted the TCP connection */
type Connected = (outcome: Socket | Error, isAccepted: boolean) => void

/**
 * Opens a connection to another agent, with mutual TLS if `secured`. Calls `done` once, unless the returned function
 * cancels the attempt first.
 * @param timeouts `connectMs` limits the TCP handshake. The agents' own handshake may take up to `patienceMs`, because
 * the connection may be waiting in the peer's accept queue. Another attempt would only join the end of that queue.
 */
export function connect(deps: ConnectDeps, address: string, timeouts: Timeouts, done: Connected): () => void {
  const attempt = new ConnectionAttempt(deps, timeouts, done)
  void attempt.start(unpinned(address))
  return () => {
    attempt.cancel()
  }
}

class ConnectionAttempt {
  readonly #deps: ConnectDeps
  readonly #timeouts: Timeouts
  #done: Connected | undefined
  #isAccepted = false
  #timer: Timer | undefined
  #hangUp: (() => void) | undefined

  constructor(deps: ConnectDeps, timeouts: Timeouts, done: Connected) {
    this.#timeouts = timeouts
    this.#deps = deps
    this.#done = done
  }

  async start(address: string): Promise<void> {
    try {
      // With `auto_encrypt`, this agent may have to fetch its certificate first.
      await this.#deps.secured?.identity.prepare?.(address)
      const to = parseHostPort(address, 0)
      if (to === undefined) throw new Error('not a valid ip:port')
      if (this.#done === undefined) return
      this.#failAfter(this.#timeouts.connectMs, 'connection')
      this.#hangUp = dial(to, outcome => {
        if (outcome instanceof Error) this.#finish(outcome)
        else this.#handshake(outcome.setNoDelay().setKeepAlive(true, keepAliveMs), to)
      })
    } catch (error) {
      this.#finish(asError(error))
    }
  }

  cancel(): void {
    if (this.#done === undefined) return
    this.#done = undefined
    this.#timer?.cancel()
    this.#hangUp?.()
  }

  #handshake(socket: Socket, to: HostPort): void {
    const { secured } = this.#deps
    this.#isAccepted = true
    this.#failAfter(this.#timeouts.patienceMs, 'handshake')
    if (secured === undefined) {
      requestUpgrade(socket, hostPort(to.host, to.port)).then(
        () => {
          this.#finish(socket)
        },
        (error: unknown) => {
          this.#finish(asError(error))
        },
      )
      return
    }
    const { identity, trusted } = secured
    try {
      const secure = startTls(socket, to.host, tlsOptions(identity, trusted))
      secure.on('error', (error: Error) => {
        this.#finish(isNoTls(error) ? noTls(error, identity) : error)
      })
      secure.once('secureConnect', () => {
        try {
          identity.peerOf(secure, trusted, 'called')
        } catch (error) {
          // Flush the rest of the handshake so that the peer can log who connected.
          this.#hangUp = () => secure.end(() => secure.destroy())
          this.#finish(asError(error))
        }
        this.#finish(secure.alpnProtocol === multiplexProtocol ? secure : outdatedError('it'))
      })
    } catch (error) {
      this.#finish(asError(error))
    }
  }

  #failAfter(ms: number, step: string): void {
    this.#timer?.cancel()
    this.#timer = afterInput(this.#deps.clock, ms, () => {
      this.#finish(new MusterError('CLUSTER_TIMEOUT', `no ${step} within ${ms} ms`))
    })
  }

  #finish(outcome: Socket | Error): void {
    const done = this.#done
    if (!(outcome instanceof Error)) this.#hangUp = undefined
    this.cancel()
    done?.(outcome, this.#isAccepted)
  }
}

/** The idle time of a connection before TCP probes its peer. */
const keepAliveMs = 60_000

const tlsOptions = (identity: AgentIdentity, trusted: Trusted): DialTls => ({
  secureContext: identity.context(trusted),
  // Without the second protocol, a peer that lacks the first one ends the handshake before it can be verified.
  ALPNProtocols: [multiplexProtocol, 'http/1.1'],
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

/** A peer rejects a connection beyond its limit before the handshake, so it cannot give the reason. */
const orLimit = 'or this address has reached its limits.rpc_max_conns_per_client'

const noTls = (cause: Error, { serverName }: AgentIdentity): MusterError =>
  serverName === undefined
    ? new MusterError('PEER_CLEAR_TEXT', `it ended the handshake: it may have no encryption key, ${orLimit}`, {
        cause,
        hint: 'check its log, and that this is its cluster port (8301, WAN 8302); if it has no key, configure it with the same "encrypt" key as this agent; until all agents have the key, set encrypt_verify_incoming and encrypt_verify_outgoing to false',
      })
    : new MusterError('PEER_CLEAR_TEXT', `it ended the handshake: it may have no certificate, ${orLimit}`, {
        cause,
        hint: 'configure it with "cert_file" and "key_file"; until all agents have them, do not set "verify_outgoing"',
      })
