import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { pollUntil } from '../../lib/async/poll-until.js'
import type { RouteDeps } from '../deps.js'
import { plainText } from '../response/api-response.js'

/** How long, and how often, a request checks whether the agent has settled before it fails, in milliseconds. */
const holdMs = { limit: 5000, poll: 50 }

const settledParameter = /[?&]settled(?:[=&]|$)/

/**
 * Implements `?settled`: such a request never sees the catalog without this agent's own entries. It is held or rejected
 * while the agent starts or leaves. If it is in progress when a leave begins, its connection is closed, since it may be
 * a blocking query that a server answers.
 */
export function withSettledReads(
  handle: RequestListener,
  { agent, clock }: Pick<RouteDeps, 'agent' | 'clock'>,
): RequestListener {
  const inProgress = new Set<ServerResponse>()
  agent.onLeave(() => {
    for (const response of inProgress) response.destroy()
  })
  const isDecided = (response: ServerResponse): boolean => {
    const state = agent.settled()
    return response.destroyed || state.ready || state.ending === true
  }
  const serve = (request: IncomingMessage, response: ServerResponse): void => {
    const state = agent.settled()
    if (response.destroyed) return
    if (state.ready) {
      inProgress.add(response)
      response.once('close', () => inProgress.delete(response))
      handle(request, response)
    } else response.writeHead(503, { 'Content-Type': plainText, 'Retry-After': '1' }).end(state.reason)
  }
  return (request, response) => {
    if (!settledParameter.test(request.url ?? '')) handle(request, response)
    else if (isDecided(response)) serve(request, response)
    else
      void pollUntil(clock, holdMs, () => isDecided(response)).then(() => {
        serve(request, response)
      })
  }
}
