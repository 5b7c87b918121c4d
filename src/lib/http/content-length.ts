import { MusterError } from '../errors.js'
import type { ServedRequest } from './messages.js'

/** Returns the request's Content-Length, or 0 if it has none. */
export const declaredContentLength = (request: ServedRequest): number => Number(request.headers['content-length'] ?? 0)

/**
 * Compares the size of the body that was read with its Content-Length, if it has one. Call it before a body is used.
 * Node.js enforces the length for HTTP/1.1, but not for a request that another agent has forwarded in frames.
 * @throws MusterError HTTP_BODY_LENGTH, with status 500 because only an agent can cause the difference
 */
export function assertWholeBody(request: ServedRequest, size: number): void {
  const declared = Number(request.headers['content-length'] ?? size)
  if (size === declared) return
  throw new MusterError(
    'HTTP_BODY_LENGTH',
    `the request body has ${size} bytes, but its Content-Length is ${declared}`,
    {
      status: 500,
      hint: 'the request was not applied; retry it, and upgrade the agent that forwarded it',
    },
  )
}
