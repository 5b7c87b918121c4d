import { X509Certificate } from 'node:crypto'
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { backOff, pause, type Background } from './pause.js'
import { createPools, mayHaveClosedIdle } from './pools.js'

export interface HttpRequest extends Background {
  readonly method: string
  readonly headers: Readonly<Record<string, string>>
  readonly signal: AbortSignal
  readonly body: string | Uint8Array | undefined
  readonly ca: string | undefined
  readonly socketPath: string | undefined
  readonly isRepeatable: boolean
}

export interface HttpResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

const poolFor = createPools()

/** At its connection limit, an agent closes a connection that has been idle for a second. */
const safeReuseMs = 500
/** When the last request of a connection began, from `performance.now()`. */
const usedAt = new WeakMap<Socket, number>()

/**
 * The certificates of a PEM bundle. Node.js would silently ignore those after a damaged one.
 * @throws TypeError if there is none, or one is damaged
 */
export function checkedBundle(pem: string): string {
  const blocks = pem.split(/(?=-----BEGIN )/).filter(block => block.includes('CERTIFICATE-----'))
  if (blocks.length === 0) throw new TypeError('"ca" must be the text of PEM certificates')
  const certificates = blocks.map((block, i) => {
    try {
      return new X509Certificate(block).toString()
    } catch (cause) {
      throw new TypeError(`certificate ${i + 1} of "ca" is incomplete or damaged`, { cause })
    }
  })
  return certificates.join('')
}

/**
 * Sends a request, and repeats it while the agent is at its connection limit. Does not follow redirects, which would
 * leak the token.
 */
export async function send(url: URL, request: HttpRequest): Promise<HttpResponse> {
  for (let failures = 0; ; failures++) {
    const message = await open(url, request)
    const response = { status: message.statusCode ?? 500, headers: message.headers, text: await text(message) }
    if (response.status !== 429 || !response.text.includes('too many concurrent connections')) return response
    await pause(backOff(Math.min(failures, 3)), request.signal, request)
    if (request.signal.aborted) return response
  }
}

/**
 * A pooled connection may just have been closed, and it is then unknown whether the agent received the request. A
 * repeatable request tries the next connection. Any other request avoids the connections that the agent may close.
 */
function open(url: URL, request: HttpRequest): Promise<IncomingMessage> {
  const { body, isRepeatable, isBackground, ...rest } = request
  const { module, agent } = poolFor(url)
  const now = performance.now()
  if (!isRepeatable)
    for (const socket of Object.values(agent.freeSockets).flatMap(sockets => sockets ?? []))
      if (now - (usedAt.get(socket) ?? 0) > safeReuseMs) socket.destroy()
  return new Promise((resolve, reject) => {
    const options = { ...rest, agent, allowPartialTrustChain: rest.ca !== undefined }
    let hasResponse = false
    const outgoing = module.request(url, options, message => {
      hasResponse = true
      resolve(message)
    })
    outgoing.on('socket', socket => {
      usedAt.set(socket, now)
      if (isBackground === true) socket.unref()
    })
    outgoing.on('error', error => {
      if (mayHaveClosedIdle(outgoing, error) && isRepeatable && !hasResponse) resolve(open(url, request))
      else reject(error)
    })
    outgoing.end(body)
  })
}
