import type { IncomingMessage } from 'node:http'
import { declaredContentLength, takeBufferedBody } from '../../lib/http/buffered-body.js'
import { MusterError } from '../../lib/errors.js'
import { aborted } from './aborted.js'

/**
 * Reads a request body of at most `limit` bytes.
 * @throws MusterError 413 HTTP_TOO_LARGE, possibly synchronously; HTTP_ABORTED if the client disconnects
 */
export function readBody(request: IncomingMessage, limit: number): Promise<Buffer> {
  const announced = declaredContentLength(request)
  if (announced > limit) throw tooLarge(announced, limit)
  return headIsRead.then(() => takeBufferedBody(request) ?? collectBody(request, limit))
}

/** A small body has arrived by the next microtask. */
const headIsRead = Promise.resolve()

function collectBody(request: IncomingMessage, limit: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = []
    let size = 0
    const settle = (finish: () => void): void => {
      request.off('data', take).off('end', done).off('close', leave).off('error', leave)
      finish()
    }
    const take = (chunk: Buffer): void => {
      size += chunk.length
      chunks.push(chunk)
      // Node reads and discards the rest, within the request timeout.
      if (size > limit)
        settle(() => {
          request.resume()
          reject(tooLarge(size, limit))
        })
    }
    const done = (): void => {
      settle(() => {
        resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks))
      })
    }
    const leave = (): void => {
      settle(() => {
        reject(incomplete())
      })
    }
    request.on('data', take).on('end', done).on('close', leave).on('error', leave)
    if (request.readableEnded) done()
  })
}

/**
 * Streams a request body of at most `limit` bytes, reading each chunk only after the previous one was consumed.
 * @throws MusterError as {@link readBody}
 */
export async function* readBodyChunks(request: IncomingMessage, limit: number): AsyncGenerator<Buffer> {
  const announced = declaredContentLength(request)
  if (announced > limit) throw tooLarge(announced, limit)
  let size = 0
  try {
    for await (const piece of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += piece.length
      if (size > limit) throw tooLarge(size, limit)
      yield piece
    }
  } catch (error) {
    if (error instanceof MusterError) throw error
    throw incomplete()
  } finally {
    // Node reads and discards the rest, within the request timeout.
    request.resume()
  }
}

const incomplete = (): MusterError => aborted('the client disconnected before its request was complete')

export const tooLarge = (size: number, limit: number): MusterError =>
  new MusterError('HTTP_TOO_LARGE', `Request body(${size} bytes) too large, max size: ${limit} bytes.`, {
    status: 413,
    hint: 'limits.kv_max_value_size and limits.txn_max_req_len set this for keys and transactions; other routes have fixed limits',
  })
