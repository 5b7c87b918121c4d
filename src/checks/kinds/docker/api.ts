import { request, type IncomingMessage, type RequestOptions } from 'node:http'
import { MusterError } from '../../../lib/errors.js'
import { tryParseJson, fieldsOf } from '../../../lib/data/plain-data.js'
import { networkReason } from '../../dial-error.js'

/**
 * Demultiplexes Docker's attach stream without a TTY. Each frame has an 8-byte header (stream number, three zero bytes,
 * 32-bit big-endian length) and a payload. Payloads are passed on without buffering.
 */
export class DockerFrames {
  readonly #on: (chunk: Buffer) => void
  readonly #header = Buffer.alloc(8)
  #headerFilled = 0
  #left = 0

  constructor(on: (chunk: Buffer) => void) {
    this.#on = on
  }

  push(chunk: Buffer): void {
    let at = 0
    while (at < chunk.length) {
      if (this.#left > 0) {
        const piece = chunk.subarray(at, at + this.#left)
        this.#left -= piece.length
        at += piece.length
        this.#on(piece)
        continue
      }
      const taken = chunk.copy(this.#header, this.#headerFilled, at, at + 8 - this.#headerFilled)
      this.#headerFilled += taken
      at += taken
      if (this.#headerFilled === 8) {
        this.#headerFilled = 0
        this.#left = this.#header.readUInt32BE(4)
      }
    }
  }
}

export type DockerEndpoint = { readonly socketPath: string } | { readonly host: string; readonly port: number }

/** The Docker API's JSON responses are small, so a larger one is not from Docker. */
const maxResponseBytes = 1 << 20

/**
 * Parses a DOCKER_HOST value, defaulting to the standard socket.
 * @throws MusterError DOCKER_HOST unless the scheme is `unix://`, `tcp://` or `http://`
 */
export function dockerEndpoint(text: string | undefined): DockerEndpoint {
  if (text === undefined || text === '') return { socketPath: '/var/run/docker.sock' }
  if (text.startsWith('unix://')) return { socketPath: text.slice('unix://'.length) }
  if (/^(tcp|http):\/\//.test(text) && URL.canParse(text)) {
    const url = new URL(text.replace(/^tcp:/, 'http:'))
    return { host: url.hostname.replace(/^\[|\]$/g, ''), port: url.port === '' ? 2375 : Number(url.port) }
  }
  throw new MusterError('DOCKER_HOST', `DOCKER_HOST is "${text}": unix://PATH and tcp://HOST:PORT are understood`)
}

/** Sends a request and parses the JSON response. Rejects with Docker's message on an error status. */
export async function dockerJson(
  endpoint: DockerEndpoint,
  method: 'GET' | 'POST',
  path: string,
  body: unknown,
  signal: AbortSignal,
): Promise<Readonly<Record<string, unknown>>> {
  const response = await call(endpoint, method, path, body, signal)
  return fieldsOf(JSON.parse(await text(response)) as unknown)
}

/**
 * Sends a request with a multiplexed stream response and passes the stdout and stderr bytes to `on`. Resolves when the
 * stream ends.
 */
export async function dockerStream(
  endpoint: DockerEndpoint,
  path: string,
  body: unknown,
  on: (chunk: Buffer) => void,
  signal: AbortSignal,
): Promise<void> {
  const response = await call(endpoint, 'POST', path, body, signal)
  const frames = new DockerFrames(on)
  for await (const chunk of response) frames.push(chunk as Buffer)
}

async function call(
  endpoint: DockerEndpoint,
  method: string,
  path: string,
  body: unknown,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  const payload = body === undefined ? undefined : JSON.stringify(body)
  const described =
    payload === undefined ? {} : { 'content-type': 'application/json', 'content-length': Buffer.byteLength(payload) }
  const options: RequestOptions = {
    ...endpoint,
    method,
    path,
    signal,
    agent: false,
    headers: { host: 'docker', ...described },
  }
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(options, resolve)
    sent.on('error', error => {
      const where = 'socketPath' in endpoint ? `unix ${endpoint.socketPath}` : `tcp ${endpoint.host}:${endpoint.port}`
      reject(new Error(`dial ${where}: ${networkReason(error)}`, { cause: error }))
    })
    sent.end(payload)
  })
  const status = response.statusCode ?? 0
  if (status >= 200 && status <= 299) return response
  throw new Error(apiErrorMessage(status, await text(response)))
}

async function text(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  let size = 0
  for await (const chunk of response) {
    size += (chunk as Buffer).length
    if (size > maxResponseBytes) throw new Error('the response is too large to be from a Docker engine')
    chunks.push(chunk as Buffer)
  }
  return Buffer.concat(chunks).toString('utf8')
}

function apiErrorMessage(status: number, body: string): string {
  const { message } = fieldsOf(tryParseJson(body))
  if (typeof message === 'string') return `${message} (status ${status})`
  return `status ${status}: ${body.slice(0, 200)}`
}
