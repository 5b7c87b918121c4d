import { declaredContentLength } from './content-length.js'
import type { ServedResponse } from './messages.js'

/** An upload is considered finished after this many ms without data. */
const silenceMs = 1000

/** Whether the client is still sending the body of the request. */
export const isUploading = ({ req: request }: ServedResponse): boolean =>
  !request.complete && (declaredContentLength(request) > 0 || request.headers['transfer-encoding'] !== undefined)

/**
 * Ends a response that was written before the request body arrived, once the rest of the body has been discarded.
 * Closing a socket with unread bytes resets it, and a client that is still writing would never read the response.
 */
export function endAfterUpload(response: ServedResponse): void {
  const request = response.req
  const end = (): void => {
    clearTimeout(timer)
    request.off('readable', discard).off('end', end).resume()
    response.end()
  }
  // Unlike `resume`, `read` also drains a stream that an abandoned iterator still listens to.
  const discard = (): void => {
    while (request.read() !== null) timer.refresh()
  }
  const timer = setTimeout(end, silenceMs).unref()
  request.on('readable', discard).once('end', end)
  discard()
}
