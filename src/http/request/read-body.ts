import { takeBufferedBody } from '../../lib/http/buffered-body.js'
import { assertWholeBody, declaredContentLength } from '../../lib/http/content-length.js'
import { MusterError } from '../../lib/errors.js'
import { aborted } from './aborted.js'
import type { ServedRequest } from '../../lib/http/messages.js'

/**
 * Reads a request body of at most `limit` bytes.
 * @throws MusterError 413 HTTP_TOO_LARGE, possibly synchronously; HTTP_ABORTED if the client disconnects;
 * HTTP_BODY_LENGTH
 */
export function readBody(request: ServedRequest, limit: number): Promise<Buffer> {
  const declared = declaredContentLength(request)
  if (declared > limit) throw tooLarge(declared, limit)
  return headIsRead.then(() => takeBufferedBody(request) ?? collectBody(request, limit))
}

/** A small body has arrived by the next microtask. */
const headIsRead = Promise.resolve()

async function collectBody(request: ServedRequest, limit: number): Promise<Buffer> {
  const body = await new Promise<Buffer>((resolve, reject) => {
    const chunks: Buffer[] = []
    let size = 0
    const settle = (finish: () => void): void => {
      request.off('data', onData).off('end', onEnd).off('close', onClose).off('error', onClose)
      finish()
    }
    const onData = (chunk: Buffer): void => {
      size += chunk.length
      chunks.push(chunk)
      // Node reads and discards the rest, within the request timeout.
      if (size > limit)
        settle(() => {
          request.resume()
          reject(tooLarge(size, limit))
        })
    }
    const onEnd = (): void => {
      settle(() => {
        resolve(chunks.length === 1 && chunks[0] !== undefined ? chunks[0] : Buffer.concat(chunks))
      })
    }
    const onClose = (): void => {
      settle(() => {
        reject(incomplete())
      })
    }
    request.on('data', onData).on('end', onEnd).on('close', onClose).on('error', onClose)
    if (request.readableEnded) onEnd()
  })
  assertWholeBody(request, body.length)
  return body
}

/**
 * Streams a request body of at most `limit` bytes, reading each chunk only after the previous one was consumed.
 * @throws MusterError as {@link readBody}
 */
export async function* readBodyChunks(request: ServedRequest, limit: number): AsyncGenerator<Buffer> {
  const declared = declaredContentLength(request)
  if (declared > limit) throw tooLarge(declared, limit)
  let size = 0
  try {
    for await (const chunk of request.iterator({ destroyOnReturn: false }) as AsyncIterable<Buffer>) {
      size += chunk.length
      if (size > limit) throw tooLarge(size, limit)
      yield chunk
    }
    assertWholeBody(request, size)
  } catch (error) {
    if (error instanceof MusterError) throw error
    throw incomplete()
  } finally {
    // Node reads and discards the rest, within the request timeout.
    request.resume()
  }
}

const incomplete = (): MusterError => aborted('the client disconnected before its request was complete')

const tooLarge = (size: number, limit: number): MusterError =>
  new MusterError('HTTP_TOO_LARGE', `Request body(${size} bytes) too large, max size: ${limit} bytes.`, {
    status: 413,
    hint: 'limits.kv_max_value_size and limits.txn_max_req_len set this for keys and transactions; other routes have fixed limits',
  })
