// A client of the Engine API, which Docker and Podman serve.
import type { IncomingMessage } from 'node:http'
import { fieldsOf, tryParseJson } from '../data/plain-data.js'
import { MusterError } from '../errors.js'
import { dialRequest, responseTo } from '../http/dial-request.js'
import { networkReason } from '../net/dial-error.js'
import type { DockerEndpoint } from './endpoint.js'
import { readAtMost } from '../data/read-at-most.js'

/** Enough for a list of 10,000 containers. */
const maxResponseBytes = 32 * 1024 * 1024

/** The minor version of the newest API that the tests cover. */
const newestVersion = 52

export interface DockerCall {
  /** Makes the request a POST. */
  readonly body?: unknown
  readonly signal: AbortSignal
}

/**
 * Sends a request and resolves when the response starts.
 * @throws MusterError DOCKER_STATUS with the engine's status and message, unless the status is 2xx
 */
export async function dockerRequest(
  endpoint: DockerEndpoint,
  path: string,
  { body, signal }: DockerCall,
): Promise<IncomingMessage> {
  const payload = body === undefined ? undefined : JSON.stringify(body)
  const method = payload === undefined ? 'GET' : 'POST'
  const headers = { host: 'docker', ...(payload !== undefined && { 'content-type': 'application/json' }) }
  const sent = dialRequest(endpoint, { method, path, signal, headers })
  const response = await responseTo(sent, payload).catch((error: unknown) => {
    const where = 'socketPath' in endpoint ? `unix ${endpoint.socketPath}` : `tcp ${endpoint.host}:${endpoint.port}`
    throw new Error(`dial ${where}: ${networkReason(error)}`, { cause: error })
  })
  const status = response.statusCode ?? 0
  if (status >= 200 && status <= 299) return response
  throw new MusterError('DOCKER_STATUS', apiErrorMessage(status, await text(response)), { status })
}

/** Like {@link dockerRequest}, but parses the response. */
export async function dockerJson(endpoint: DockerEndpoint, path: string, call: DockerCall): Promise<unknown> {
  const value = tryParseJson(await text(await dockerRequest(endpoint, path, call)))
  if (value === undefined) throw new Error(`the response to ${path} is not JSON`)
  return value
}

/** Chooses the API version from the response to `/version`: the newest that both sides know, as a path prefix. */
export function versionPrefix(version: unknown): string {
  const { ApiVersion: newest, MinAPIVersion: oldest } = fieldsOf(version)
  const minor = (text: unknown): number => Number(typeof text === 'string' ? /^1\.(\d{1,4})$/.exec(text)?.[1] : NaN)
  if (Number.isNaN(minor(newest))) throw new Error('the response to /version has no ApiVersion')
  return `/v1.${Math.max(Math.min(minor(newest), newestVersion), minor(oldest) || 0)}`
}

async function text(response: IncomingMessage): Promise<string> {
  const tooLarge = (): Error => new Error('the response is too large to be from a Docker engine')
  return (await readAtMost(response, maxResponseBytes, tooLarge)).toString()
}

function apiErrorMessage(status: number, body: string): string {
  const { message } = fieldsOf(tryParseJson(body))
  if (typeof message === 'string') return `${message.slice(0, 500)} (status ${status})`
  return `status ${status}: ${body.slice(0, 200)}`
}
