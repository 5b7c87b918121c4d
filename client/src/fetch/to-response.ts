import type { IncomingMessage } from 'node:http'
import { pipeline, type Readable, type Transform } from 'node:stream'
import { createBrotliDecompress, createGunzip, createInflate, type Zlib } from 'node:zlib'
import type { ServiceRequest } from './service-request.js'

/** A body of this size is read even if the caller ignores it, so that its connection returns to the pool. */
const readAheadBytes = 64 * 1024
const statusesWithoutBody = [204, 205, 304]
/** The limit of the global `fetch`. Each decoder costs memory. */
const maxEncodings = 5

type Decoder = Transform & Zlib

const decoderFactories = new Map<string, () => Decoder>([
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
  const body = hasBody ? bodyOf(message, bodyError) : null
  return Object.defineProperty(new Response(body, { status, statusText, headers }), 'url', { value: url.href })
}

/** As with the global `fetch`, a body with an unknown encoding is returned as it is. */
function decodersOf({ headers }: IncomingMessage): readonly Decoder[] {
  const encodings = headers['content-encoding']?.toLowerCase().split(',') ?? []
  if (encodings.length > maxEncodings) throw new Error(`the response has more than ${maxEncodings} encodings`)
  const factories = encodings.reverse().map(encoding => decoderFactories.get(encoding.trim()))
  return factories.every(create => create !== undefined) ? factories.map(create => create()) : []
}

async function* decodedChunks(
  message: IncomingMessage,
  decoders: readonly Decoder[],
): AsyncGenerator<Uint8Array, void> {
  try {
    // The reader of the last stream gets any error.
    yield* decoders.reduce<Readable>((source, decoder) => pipeline(source, decoder, () => undefined), message)
  } catch (error) {
    // Some servers name an encoding for an empty body, which a decoder reports as truncated.
    const isEmpty = (error as NodeJS.ErrnoException).code === 'Z_BUF_ERROR' && decoders[0]?.bytesWritten === 0
    if (!isEmpty) throw error
  }
}

/** `Readable.toWeb` cannot replace an error, and in Node.js 20 it can throw after the reader has cancelled. */
function bodyOf(message: IncomingMessage, bodyError: (cause: unknown) => unknown): ReadableStream<Uint8Array> {
  const chunks = decodedChunks(message, decodersOf(message))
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
        message.destroy()
        void chunks.return()
      },
    },
    new ByteLengthQueuingStrategy({ highWaterMark: readAheadBytes }),
  )
}
