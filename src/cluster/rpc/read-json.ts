import { takeBufferedBody } from '../../lib/http/buffered-body.js'
import { assertWholeBody, declaredContentLength } from '../../lib/http/content-length.js'
import { MusterError } from '../../lib/errors.js'
import { readAtMost } from '../../lib/data/read-at-most.js'
import type { ServedRequest } from '../../lib/http/messages.js'

/**
 * Reads an RPC's JSON body of at most `limit` bytes. Returns undefined if it is empty.
 * @throws MusterError 413 CLUSTER_TOO_LARGE, 400 CLUSTER_BAD_CALL, HTTP_BODY_LENGTH, or CLUSTER_ABORTED if the caller
 * disconnects
 */
export async function readJson(request: ServedRequest, limit: number): Promise<unknown> {
  // A short body sent with the headers has arrived by the next microtask.
  await Promise.resolve()
  const body =
    (declaredContentLength(request) <= limit ? takeBufferedBody(request) : undefined)
    ?? (await readChunks(request, limit))
  if (body.length === 0) return undefined
  try {
    return JSON.parse(body.toString()) as unknown
  } catch (error) {
    throw new MusterError('CLUSTER_BAD_CALL', 'the RPC body is not valid JSON', { status: 400, cause: error })
  }
}

async function readChunks(request: ServedRequest, limit: number): Promise<Buffer> {
  const tooLarge = (): Error =>
    new MusterError('CLUSTER_TOO_LARGE', `the RPC body is larger than ${limit} bytes`, { status: 413 })
  try {
    const body = await readAtMost(request, limit, tooLarge)
    assertWholeBody(request, body.length)
    return body
  } catch (error) {
    if (error instanceof MusterError) throw error
    throw new MusterError('CLUSTER_ABORTED', 'the caller disconnected before sending the whole RPC', {
      status: 400,
      cause: error,
    })
  }
}
