import { invalidMessage } from '../cluster/rpc/message-reader.js'
import { isValidHead, StreamRequest, StreamResponse } from '../cluster/rpc/multiplex/stream-messages.js'
import type { RequestHead, ResponseSink } from '../cluster/rpc/multiplex/stream-messages.js'
import { headers as names } from '../cluster/rpc/protocol.js'
import { readJson } from '../cluster/rpc/read-json.js'
import { isStringArray } from '../lib/data/type-checks.js'
import type { ServedRequest, ServedResponse } from '../lib/http/messages.js'

/*
 * An agent of 0.4.0 or earlier forwards several HTTP API requests in one batch. The request is JSON:
 * `[[target, headers], ...]` for reads, and `[[target, headers, method, body in base64], ...]` for writes. Responses
 * are sent in parts as they become ready. A part is one line of JSON, `[{"at", "status", "headers", "length"}, ...]`,
 * followed by the bodies. `at` is the index in the request. An entry with only `at` means that the request had no
 * effect and must be sent again on its own.
 */

export const batchPaths = { reads: '/rpc/reads', writes: '/rpc/writes' } as const

export const isBatch = (path: string | undefined): boolean => path === batchPaths.reads || path === batchPaths.writes

/** `read` and `write` are the sizes of a response. A larger response to a read would delay the others. */
const max = { requests: 64, body: 1024 * 1024, read: 16 * 1024, write: 1024 * 1024 }

interface BufferedResponse {
  readonly status: number
  readonly headers: readonly string[]
  readonly bytes: Buffer
}

/** A write must not run twice, so this replaces a response that has failed. */
const unknownOutcome: BufferedResponse = {
  status: 500,
  headers: [],
  bytes: Buffer.from('internal error; the request may or may not have been applied'),
}

/** @throws MusterError for a malformed batch, before any of it has run */
export async function serveBatch(
  request: ServedRequest,
  response: ServedResponse,
  serve: (request: ServedRequest, response: ServedResponse) => void,
): Promise<void> {
  const isRead = request.url === batchPaths.reads
  const batch = decodeBatch(await readJson(request, max.body), isRead ? ['GET'] : ['PUT', 'DELETE'])
  const writer = new BatchWriter(response, batch.length)
  const responses = batch.map(({ head, body }, at) => {
    const one = new StreamRequest(head, request.socket)
    if (body.length > 0) one.push(body)
    one.finish()
    return bufferedResponse(one, isRead ? max.read : max.write, result => {
      writer.add(at, result ?? (isRead ? undefined : unknownOutcome))
    })
  })
  response.once('close', () => {
    for (const one of responses) one.destroy()
  })
  for (const one of responses) {
    try {
      serve(one.req, one)
    } catch {
      one.destroy()
    }
  }
}

function decodeBatch(batch: unknown, methods: readonly string[]): readonly { head: RequestHead; body: Buffer }[] {
  if (!Array.isArray(batch) || batch.length > max.requests) throw invalidMessage('the batch cannot be read')
  return batch.map((one: unknown) => {
    const [target, headers, requestedMethod = 'GET', body = ''] = Array.isArray(one) ? (one as readonly unknown[]) : []
    const method = methods.find(allowed => allowed === requestedMethod)
    const isTyped =
      typeof target === 'string' && isStringArray(headers) && method !== undefined && typeof body === 'string'
    if (!isTyped || !isValidHead([method, target, headers]))
      throw invalidMessage('a request in the batch cannot be read')
    return { head: [method, target, [...headers, names.hops, '1']], body: Buffer.from(body, 'base64') }
  })
}

/** @param done gets undefined if the response was aborted or exceeds `maxBytes` */
function bufferedResponse(
  request: ServedRequest,
  maxBytes: number,
  done: (result: BufferedResponse | undefined) => void,
): ServedResponse {
  const chunks: Buffer[] = []
  let head: Omit<BufferedResponse, 'bytes'> = unknownOutcome
  let result: BufferedResponse | undefined
  let size = 0
  const sink: ResponseSink = {
    sentBytes: 0,
    sendHead: (status, headers) => (head = { status, headers }),
    write: (chunk, onSent) => {
      chunks.push(chunk)
      if ((size += chunk.length) > maxBytes) response.destroy()
      onSent()
    },
    end: () => (result = { status: head.status, headers: head.headers, bytes: Buffer.concat(chunks) }),
    close: () => {
      done(result)
    },
  }
  const response = new StreamResponse(request, sink)
  return response
}

function encodePart(responses: ReadonlyMap<number, BufferedResponse | undefined>): Buffer {
  const heads = Array.from(responses, ([at, one]) => ({
    at,
    status: one?.status,
    headers: one?.headers,
    length: one?.bytes.length,
  }))
  const bodies = [...responses.values()].flatMap(one => one?.bytes ?? [])
  return Buffer.concat([Buffer.from(`${JSON.stringify(heads)}\n`), ...bodies])
}

/** Coalesces responses into as few writes as possible without delaying any. */
class BatchWriter {
  readonly #response: ServedResponse
  #ready = new Map<number, BufferedResponse | undefined>()
  #pending: number
  #isScheduled = false

  constructor(response: ServedResponse, count: number) {
    this.#response = response
    this.#pending = count
    if (count === 0) response.end()
  }

  /** @param response undefined makes the sender resend the request at this position on its own */
  add(position: number, response: BufferedResponse | undefined): void {
    this.#ready.set(position, response)
    this.#pending--
    if (this.#pending === 0) this.#write()
    else if (!this.#isScheduled) {
      this.#isScheduled = true
      setImmediate(() => {
        this.#isScheduled = false
        if (this.#ready.size > 0) this.#write()
      })
    }
  }

  #write(): void {
    const part = encodePart(this.#ready)
    this.#ready = new Map()
    if (this.#response.destroyed) return
    if (this.#pending > 0) {
      this.#response.write(part)
      return
    }
    if (!this.#response.headersSent) this.#response.setHeader('content-length', part.length)
    this.#response.end(part)
  }
}
