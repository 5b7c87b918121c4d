// The transport of an enrollment: one line of JSON in each direction, on a TLS connection to a server's cluster port.
// The caller has no certificate yet. It selects this protocol through ALPN, so it never reaches the HTTP server.

import { createPublicKey, type X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { afterInput } from '../../lib/async/after-input.js'
import type { Clock } from '../../lib/async/clock.js'
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import { tlsVersions } from '../../lib/net/certificates/tls-settings.js'
import { dial } from '../../lib/net/dial.js'
import { parseHostPort } from '../../lib/net/host-port.js'
import { peerAddress } from '../../lib/net/listen.js'
import { decodeError, encodeError } from './protocol.js'
import type { EnrollmentHandler } from './types.js'

export const enrollmentProtocol = 'muster-enroll/1'

const maxRequestBytes = 4096
const maxResponseBytes = 64 * 1024
/** Milliseconds for a request to arrive, and for a whole exchange. */
const timeoutMs = { request: 5000, exchange: 20_000 }

/** Serves the one request of a connection, and closes it. Never rejects. */
export async function serveEnrollment(socket: Socket, handler: EnrollmentHandler, clock: Clock): Promise<void> {
  const closeAfter = (ms: number) => afterInput(clock, ms, () => socket.destroy())
  const request = closeAfter(timeoutMs.request)
  const exchange = closeAfter(timeoutMs.exchange)
  socket.on('error', () => socket.destroy())
  socket.once('close', () => {
    request.cancel()
    exchange.cancel()
  })
  const address = peerAddress(socket) ?? ''
  let response: object
  try {
    const body = await readLine(socket, maxRequestBytes)
    request.cancel()
    response = { result: await handler(body, address) }
  } catch (error) {
    const { status, json } = encodeError(error)
    response = { status, error: json }
  }
  socket.end(`${JSON.stringify(response)}\n`, () => socket.destroy())
}

export interface EnrollmentCall {
  /** The public key of the servers' CA, in base64url. */
  readonly ca: string
  readonly body: unknown
  readonly signal: AbortSignal
  readonly clock: Clock
}

/**
 * Sends a request to the agent at `ip:port`, but only once its certificate proves it to be a server of that CA.
 * Rejects with the server's error, or with the reason why there is no response.
 */
export async function callEnrollment(
  address: string,
  { ca, body, signal, clock }: EnrollmentCall,
): Promise<{ readonly result: unknown; readonly localAddress: string }> {
  const target = parseHostPort(address, 0)
  if (target === undefined) throw new Error('not a valid ip:port')
  signal.throwIfAborted()
  const tls = { ALPNProtocols: [enrollmentProtocol], minVersion: tlsVersions.tls13, rejectUnauthorized: false }
  let finish = (): void => undefined
  return new Promise<Awaited<ReturnType<typeof callEnrollment>>>((resolve, reject) => {
    const hangUp = dial({ ...target, tls: { ...tls, sendsName: false } }, outcome => {
      if (outcome instanceof Error) reject(handshakeError(outcome))
      else exchange(outcome as TLSSocket, ca, body, clock).then(resolve, reject)
    })
    const onAbort = (): void => {
      reject(new Error('the attempt was canceled'))
    }
    const timer = afterInput(clock, timeoutMs.exchange, () => {
      reject(new MusterError('CLUSTER_TIMEOUT', `no response within ${timeoutMs.exchange / 1000} s`))
    })
    signal.addEventListener('abort', onAbort)
    finish = () => {
      hangUp()
      timer.cancel()
      signal.removeEventListener('abort', onAbort)
    }
  }).finally(() => {
    finish()
  })
}

async function exchange(socket: TLSSocket, ca: string, body: unknown, clock: Clock): ReturnType<typeof callEnrollment> {
  verifyServer(socket.getPeerX509Certificate(), ca, clock.now())
  const { localAddress = '' } = socket
  socket.write(`${JSON.stringify(body)}\n`)
  const { result, status, error } = fieldsOf(await readLine(socket, maxResponseBytes))
  if (typeof error === 'string') throw decodeError(Number(status), error)
  return { result, localAddress }
}

/** @throws MusterError ENROLL_UNTRUSTED */
function verifyServer(certificate: X509Certificate | undefined, ca: string, now: number): void {
  const untrusted = (reason: string, hint: string): MusterError => new MusterError('ENROLL_UNTRUSTED', reason, { hint })
  const key = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: ca }, format: 'jwk' })
  if (certificate?.verify(key) !== true)
    throw certificate?.issuer.startsWith('CN=muster members ') === true
      ? untrusted('it is a client agent', 'specify the address of a server')
      : untrusted(
          'its encryption key is not the one that the join token is for: it is in another cluster, or the key was rotated',
          'check the address, or create another token with "muster join-token create"',
        )
  const { validFrom, validTo } = certificate
  if (!(now >= Date.parse(validFrom) && now <= Date.parse(validTo)))
    throw untrusted(
      `its certificate is valid only from ${validFrom} to ${validTo}`,
      'check the clocks of both machines',
    )
}

function handshakeError(cause: Error): Error {
  const code = errorCode(cause) ?? ''
  if (code.endsWith('NO_APPLICATION_PROTOCOL'))
    return new MusterError('ENROLL_UNSUPPORTED', 'it does not support join tokens', {
      cause,
      hint: 'specify the cluster port (8301) of a server',
    })
  // A server without encryption closes the connection.
  if (!code.startsWith('ERR_SSL_') && code !== 'ECONNRESET') return cause
  return new MusterError('ENROLL_UNSUPPORTED', `the TLS handshake failed: ${code}`, {
    cause,
    hint: 'join tokens need servers with "encrypt" and ACLs, as "muster init" sets them up, and their cluster port (8301)',
  })
}

/** Resolves with the JSON value in the first line. Nothing after it is read. */
const readLine = (socket: Socket, maxBytes: number): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let size = 0
    const onData = (chunk: Buffer): void => {
      const end = chunk.indexOf('\n')
      chunks.push(end < 0 ? chunk : chunk.subarray(0, end))
      size += end < 0 ? chunk.length : end
      if (end < 0 && size <= maxBytes) return
      socket.off('data', onData).pause()
      if (size <= maxBytes) resolve(tryParseJson(Buffer.concat(chunks).toString()))
      else reject(new MusterError('CLUSTER_TOO_LARGE', `the message is larger than ${maxBytes} bytes`, { status: 413 }))
    }
    socket.on('data', onData).once('close', () => {
      reject(new Error(`the connection was closed${socket.errored ? `: ${errorMessage(socket.errored)}` : ''}`))
    })
  })
