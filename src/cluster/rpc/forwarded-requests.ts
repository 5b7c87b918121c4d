import type { Clock } from '../../lib/async/clock.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import { MusterError } from '../../lib/errors.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import type { ClusterPort } from './cluster-port.js'
import type { FailoverRedirector } from './failover-redirector.js'
import { headers, maxHops } from './protocol.js'
import { respondUnprocessed } from './respond.js'
import type { ApiListener } from './types.js'
import { InFlight } from '../../lib/data/in-flight.js'

/** How long, and how often, a stopping agent checks whether its writes have finished, in milliseconds. */
const drainMs = { limit: 2000, poll: 10 }

/** Passes the requests that other agents forward to the HTTP API, unless they should go to another server. */
export class ForwardedRequests {
  listener: ApiListener | undefined
  redirector: FailoverRedirector | undefined
  readonly #writesInFlight = new InFlight<ServedResponse>()
  readonly #readsInFlight = new InFlight<ServedResponse>()
  #isDraining = false

  /** See `RpcServer.drain`. */
  async drain(clock: Clock): Promise<void> {
    this.#isDraining = true
    await pollUntil(clock, drainMs, () => this.#writesInFlight.size === 0)
    // These would fail when the store closes. Callers repeat an aborted read on the next server.
    for (const response of this.#readsInFlight) response.destroy()
  }

  /** @throws MusterError if the request is rejected */
  serve(request: ServedRequest, response: ServedResponse, port: ClusterPort): void {
    port.requireCertificate(request.socket)
    if (this.#isDraining) {
      respondUnprocessed(response, headers.elsewhere)
      return
    }
    const { listener } = this
    if (listener === undefined) throw new MusterError('NOT_READY', 'the agent is starting', { status: 503 })
    if (Number(request.headers[headers.hops] ?? 0) > maxHops) {
      throw new MusterError('CLUSTER_LOOP', `the request came through more than ${maxHops} agents`, {
        status: 508,
        hint: 'two agents each treat the other as a server',
      })
    }
    const isWrite = request.method !== 'GET'
    // No other server can respond for this agent's own services and checks.
    const isAgentEndpoint = request.url?.startsWith('/v1/agent/') === true
    const inFlight = isWrite ? this.#writesInFlight : isAgentEndpoint ? undefined : this.#readsInFlight
    const id = inFlight?.add(response) ?? 0
    response.once('close', () => inFlight?.delete(id))
    const serve = (): void => {
      listener(request, response, port.name)
    }
    if (this.redirector === undefined || isAgentEndpoint) serve()
    else this.redirector.serveOrRedirect(response, isWrite, serve)
  }
}
