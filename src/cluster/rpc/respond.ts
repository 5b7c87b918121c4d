import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ClusterGuard } from './cluster-guard.js'
import { encodeError, headers, methodPath } from './protocol.js'
import type { RpcPort } from './types.js'
import type { ServedResponse } from '../../lib/http/messages.js'

/*
 * Writes responses on the cluster ports: JSON for RPCs, and plain-text errors for forwarded HTTP API requests.
 */

export function respond(response: ServedResponse, status: number, json?: string): void {
  if (response.destroyed || response.headersSent) return
  if (json === undefined) response.writeHead(status).end()
  else {
    const body = Buffer.from(json)
    endInOneWrite(
      response.writeHead(status, { 'content-type': 'application/json', 'content-length': body.length }),
      body,
    )
  }
}

export function respondError(response: ServedResponse, error: unknown): void {
  if (response.destroyed || response.headersSent) return
  const { status, json } = encodeError(error)
  response.setHeader(headers.error, '1')
  respond(response, status, json)
}

/** Writes an error in the HTTP API's format, since it reaches the original client. */
function respondTextError(response: ServedResponse, error: unknown): void {
  const { status, hint } = error instanceof MusterError ? error : { status: 500, hint: undefined }
  const bytes = Buffer.from(hint === undefined ? errorMessage(error) : `${errorMessage(error)}\n${hint}`)
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', 'content-length': bytes.length })
  response.end(bytes)
}

/** Whether a request on a cluster port is for the HTTP API. */
export const isForApi = (path = ''): boolean => path.startsWith('/v1/')

/** Writes an error in the format that the sender of the request expects. */
export function respondFailure(response: ServedResponse, error: unknown): void {
  if (isForApi(response.req.url)) respondTextError(response, error)
  else respondError(response, error)
}

/** Reports this agent's cluster ID, and rejects a request that is meant for another cluster. Returns whether it did. */
export function rejectOtherCluster(response: ServedResponse, guard: ClusterGuard, port: RpcPort): boolean {
  const { headers: received, url = '' } = response.req
  const isRejected = !guard.admits(received[port === 'lan' ? headers.cluster : headers.wanCluster]?.toString())
  const { id } = guard
  if (id !== undefined && (isRejected || url.startsWith(methodPath))) response.setHeader(headers.cluster, id)
  if (isRejected) respondUnprocessed(response, headers.otherCluster)
  return isRejected
}

/**
 * Responds that the request has had no effect, for the reason that `header` names. Waits for the end of the request,
 * since its sender reads no response until then.
 */
export function respondUnprocessed(response: ServedResponse, header: string): void {
  response.req.resume().once('end', () => {
    response.writeHead(503, { [header]: '1', 'content-length': 0 }).end()
  })
}
