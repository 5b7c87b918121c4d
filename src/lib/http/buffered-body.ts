import { assertWholeBody, declaredContentLength } from './content-length.js'
import type { ServedRequest } from './messages.js'

/**
 * Returns the request body if it is already fully buffered, without adding listeners. A small body that arrived with
 * the headers is buffered from the next microtask on. Otherwise returns undefined and consumes nothing.
 *
 * Compares with Content-Length because Node.js 20 sets `complete` only on the next event loop turn. The request emits
 * no `end` event if its body is read before then.
 */
export function takeBufferedBody(request: ServedRequest): Buffer | undefined {
  const announced = declaredContentLength(request)
  if (announced === 0 || request.readableLength !== announced) return undefined
  // Without a size, Node.js 26 returns only the first chunk.
  const body = request.read(announced) as Buffer
  assertWholeBody(request, body.length)
  return body
}
