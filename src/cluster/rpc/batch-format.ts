import { fieldsOf } from '../../lib/data/plain-data.js'
import { isStringArray } from '../../lib/data/type-checks.js'
import type { BatchedRequest, CompleteResponse } from './types.js'
import { invalidMessage } from './message-reader.js'

/*
 * Wire format for batches: several HTTP API requests that one agent forwards to another in a single request. The
 * request is JSON: `[[target, headers], ...]` for reads, and `[[target, headers, method, body in base64], ...]` for
 * writes. Responses arrive in parts as they become ready. A part is one line of JSON, `[{"at", "status", "headers",
 * "length"}, ...]`, followed by the bodies. `at` is the index in the request; an entry with only `at` means that the
 * request had no effect and must be resent separately.
 */

/** Receives one response; undefined means that the request must be resent separately. */
export type BatchResponseHandler = (at: number, response: CompleteResponse | undefined) => void

/**
 * Maximum requests per batch. Larger batches gain nothing and lose more on failure. All requests start in one
 * event loop turn, so thousands would block other clients.
 */
export const maxBatchSize = 64

const lineBreak = 0x0a
/** Maximum bytes for a part's header line and for one response; far above legitimate sizes. */
const max = { line: 1024 * 1024, response: 1024 * 1024 }

export const encodeBatch = (requests: readonly BatchedRequest[]): string =>
  JSON.stringify(
    requests.map(({ target, headers, method, body }) =>
      method === 'GET' ? [target, headers] : [target, headers, method, body.toString('base64')],
    ),
  )

/**
 * Decodes a batch request.
 * @throws MusterError CLUSTER_MESSAGE (400)
 */
export function decodeBatch(batch: unknown, methods: readonly string[]): readonly BatchedRequest[] {
  if (!Array.isArray(batch) || batch.length > maxBatchSize) throw invalidMessage('the batch cannot be read')
  return batch.map((one: unknown) => {
    const [target, headers, requestedMethod = 'GET', body = ''] = Array.isArray(one) ? (one as readonly unknown[]) : []
    const method = methods.find(allowed => allowed === requestedMethod)
    if (typeof target !== 'string' || !isStringArray(headers) || method === undefined || typeof body !== 'string')
      throw invalidMessage('a request in the batch cannot be read')
    return { target, headers, method, body: body === '' ? emptyBuffer : Buffer.from(body, 'base64') }
  })
}

/** Encodes responses by their index in the request. Undefined means that the request must be resent separately. */
export function encodePart(responses: ReadonlyMap<number, CompleteResponse | undefined>): Buffer {
  const heads = Array.from(responses, ([at, response]) =>
    response === undefined
      ? { at }
      : { at, status: response.status, headers: response.headers, length: response.bytes.length },
  )
  const bodies = Array.from(responses.values(), response => response?.bytes ?? emptyBuffer)
  return Buffer.concat([Buffer.from(`${JSON.stringify(heads)}\n`), ...bodies])
}

const emptyBuffer = Buffer.alloc(0)

interface BatchResponseHead {
  readonly at: number
  /** Undefined if the request must be resent separately. */
  readonly response: Pick<CompleteResponse, 'status' | 'headers'> | undefined
  readonly length: number
}

/** Parses the parts of a batch response as its chunks arrive. */
export class PartReader {
  readonly #onResponse: BatchResponseHandler
  #chunks: Buffer[] = []
  #size = 0
  /** Bytes needed before parsing can continue. */
  #needed = 1

  constructor(onResponse: BatchResponseHandler) {
    this.#onResponse = onResponse
  }

  /** @throws MusterError CLUSTER_MESSAGE, or whatever the response handler throws */
  read(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#size += chunk.length
    if (this.#size < this.#needed) return
    let bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    for (let length = this.#part(bytes); length > 0; length = this.#part(bytes)) bytes = bytes.subarray(length)
    this.#chunks = bytes.length === 0 ? [] : [bytes]
    this.#size = bytes.length
  }

  /** Emits the responses of the first part in `bytes` and returns its length; 0 if it is incomplete. */
  #part(bytes: Buffer): number {
    const end = bytes.indexOf(lineBreak)
    if (end < 0) {
      if (bytes.length > max.line) throw invalidMessage('the batch response cannot be read')
      this.#needed = bytes.length + 1
      return 0
    }
    const heads = parseHeads(bytes.toString('utf8', 0, end))
    const length = heads.reduce((sum, head) => sum + head.length, end + 1)
    this.#needed = bytes.length < length ? length : 1
    if (bytes.length < length) return 0
    let from = end + 1
    for (const { at, response, length: size } of heads) {
      this.#onResponse(
        at,
        response && { status: response.status, headers: response.headers, bytes: bytes.subarray(from, from + size) },
      )
      from += size
    }
    return length
  }
}

const isLength = (value: unknown): value is number =>
  typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= max.response

function parseHeads(line: string): readonly BatchResponseHead[] {
  const heads = JSON.parse(line) as unknown
  if (!Array.isArray(heads)) throw invalidMessage('the batch response cannot be read')
  return heads.map((head: unknown) => {
    const { at, status, headers, length } = fieldsOf(head)
    if (typeof at !== 'number') throw invalidMessage('an entry in the batch response cannot be read')
    if (status === undefined) return { at, response: undefined, length: 0 }
    if (typeof status !== 'number' || !isStringArray(headers) || !isLength(length))
      throw invalidMessage('an entry in the batch response cannot be read')
    return { at, response: { status, headers }, length }
  })
}
