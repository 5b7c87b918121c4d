import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import { pause } from '../../lib/async/pause.js'
import type { RouteDeps } from '../deps.js'
import { plainText } from '../response/api-response.js'

/** How long, and how often, a request checks whether the agent has settled before it fails, in milliseconds. */
const settleWaitMs = { limit: 5000, poll: 50 }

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
  const serve = (request: IncomingMessage, response: ServerResponse, deadline: number): void => {
    const state = agent.settled()
    if (response.destroyed) return
    if (state.ready) {
      inProgress.add(response)
      response.once('close', () => inProgress.delete(response))
      handle(request, response)
    } else if (state.ending === true || clock.monotonic() >= deadline) {
      response.writeHead(503, { 'Content-Type': plainText, 'Retry-After': '1' }).end(state.reason)
    } else
      void pause(clock, settleWaitMs.poll).then(() => {
        serve(request, response, deadline)
      })
  }
  return (request, response) => {
    if (settledParameter.test(request.url ?? '')) serve(request, response, clock.monotonic() + settleWaitMs.limit)
    else handle(request, response)
  }
}
