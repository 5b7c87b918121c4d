import http from 'node:http'
import { setTimeout } from 'node:timers/promises'
import { quantiles } from '../support/row.js'

export interface ProbeRequest {
  readonly url: string
  readonly token: string
  /** Writes a new value each time. */
  readonly isWrite?: boolean
}

const intervalMs = 20

/**
 * Sends one request after another on one connection, as a quiet application does, and returns their latency in ms.
 * @throws Error if a status is not 200
 */
export async function latencyOf(request: ProbeRequest, durationMs: number): Promise<ReturnType<typeof quantiles>> {
  const agent = new http.Agent({ keepAlive: true })
  const times: number[] = []
  for (const until = performance.now() + durationMs; performance.now() < until; await setTimeout(intervalMs)) {
    const startedAt = performance.now()
    await send(agent, request)
    times.push(performance.now() - startedAt)
  }
  agent.destroy()
  return quantiles(times)
}

const send = (agent: http.Agent, { url, token, isWrite = false }: ProbeRequest): Promise<void> =>
  new Promise((resolve, reject) => {
    const options = { agent, method: isWrite ? 'PUT' : 'GET', headers: { 'x-consul-token': token } }
    const request = http.request(url, options, response => {
      if (response.statusCode !== 200) reject(new Error(`${url}: status ${response.statusCode ?? 0}`))
      response.resume().once('end', resolve)
    })
    request.once('error', reject).end(isWrite ? String(performance.now()) : undefined)
  })
