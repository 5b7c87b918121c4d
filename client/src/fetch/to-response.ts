import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable, type Transform } from 'node:stream'
import { createBrotliDecompress, createGunzip, createInflate } from 'node:zlib'
import type { ServiceRequest } from './service-request.js'

/** A body of this size is read even if the caller ignores it, so that its connection returns to the pool. */
const readAheadBytes = 64 * 1024
const statusesWithoutBody = [204, 205, 304]
/** The limit of the global `fetch`. Each decoder costs memory. */
const maxEncodings = 5

const decoders = new Map<string, () => Transform>([
  ['gzip', createGunzip],
  ['x-gzip', createGunzip],
  ['deflate', createInflate],
  ['br', createBrotliDecompress],
])

/**
 * @param bodyError returns the error with which the body fails
 * @throws Error if `Response` cannot represent the message
 */
export function toResponse(
  { url, method }: ServiceRequest,
  message: IncomingMessage,
  bodyError: (cause: unknown) => unknown,
): Response {
  const { statusCode: status = 0, statusMessage: statusText = '', headersDistinct } = message
  const headers = new Headers()
  for (const [name, values = []] of Object.entries(headersDistinct))
    for (const value of values) headers.append(name, value)
  const hasBody = method !== 'HEAD' && !statusesWithoutBody.includes(status)
  if (!hasBody) message.resume()
  const body = hasBody ? toWebStream(decoded(message), bodyError) : null
  return Object.defineProperty(new Response(body, { status, statusText, headers }), 'url', { value: url.href })
}

/** As with the global `fetch`, a body with an unknown encoding is returned as it is. */
function decoded(message: IncomingMessage): Readable {
  if (message.headers['content-length'] === '0') return message
  const encodings = message.headers['content-encoding']?.toLowerCase().split(',') ?? []
  if (encodings.length > maxEncodings) throw new Error(`the response has more than ${maxEncodings} encodings`)
  const steps = encodings.reverse().map(encoding => decoders.get(encoding.trim()))
  if (!steps.every(step => step !== undefined)) return message
  // The reader of the last stream gets any error.
  return steps.reduce<Readable>((source, create) => pipeline(source, create(), () => undefined), message)
}

/** `Readable.toWeb` cannot replace an error, and in Node.js 20 it can throw after the reader has cancelled. */
function toWebStream(source: Readable, bodyError: (cause: unknown) => unknown): ReadableStream<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array, undefined> = source[Symbol.asyncIterator]()
  let isCancelled = false
  return new ReadableStream<Uint8Array>(
    {
      async pull(controller) {
        try {
          const { value } = await chunks.next()
          if (value === undefined) controller.close()
          else controller.enqueue(value)
        } catch (error) {
          if (!isCancelled) controller.error(bodyError(error))
        }
      },
      cancel() {
        isCancelled = true
        source.destroy()
      },
    },
    new ByteLengthQueuingStrategy({ highWaterMark: readAheadBytes }),
  )
}
