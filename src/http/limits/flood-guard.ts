import { ServerResponse } from 'node:http'
import { callerKeyOf } from './caller-key.js'
import { isEssential } from './essential-requests.js'
import { FloodDetector, type Flood, type FloodDetectorDeps } from './flood-detector.js'
import { Throttle } from './throttle.js'
import { WaitingWatches } from './waiting-watches.js'
import { peerAddress } from '../../lib/net/listen.js'
import type { ServedRequest, ServedResponse } from '../../lib/http/messages.js'
import { isBlockingQuery } from '../../cluster/rpc/index.js'

/** The share of its time above which the event loop counts as saturated. Waiting for it then doubles a latency. */
const saturation = 0.5

/** Makes the requests of a caller that floods the agent wait, so that those of the others do not. Rejects nothing. */
export class FloodGuard {
  readonly #detector: FloodDetector
  readonly #throttle: Throttle
  readonly #watches: WaitingWatches
  #utilization = performance.eventLoopUtilization()
  /** Requests that were throttled since startup. */
  throttled = 0

  constructor(deps: Omit<FloodDetectorDeps, 'isSaturated'>) {
    this.#throttle = new Throttle(deps.clock)
    this.#watches = new WaitingWatches(deps.clock)
    this.#detector = new FloodDetector({ ...deps, isSaturated: this.#isSaturated })
  }

  floods(): readonly Flood[] {
    return this.#detector.floods(this.#throttle.waiting > 1)
  }

  /** Calls `serve` now or later, unless the client has disconnected by then. */
  admit(
    { socket, method = '', url = '', rawHeaders }: ServedRequest,
    response: ServedResponse,
    serve: () => void,
  ): void {
    const isForwardedWatch = !(response instanceof ServerResponse) && isBlockingQuery(method, url)
    const isExempt = isForwardedWatch && this.#watches.areMostWaiting(socket)
    if (isExempt || !this.#detector.count(callerKeyOf(peerAddress(socket), url, rawHeaders))) {
      if (isForwardedWatch) this.#watches.add(socket, response)
      serve()
      return
    }
    const isBlocking = isBlockingQuery(method, url)
    const kind = isEssential(url) ? 'essential' : isBlocking ? 'blocking' : 'other'
    this.throttled++
    this.#throttle.add(done => {
      if (response.destroyed || isBlocking) done()
      else response.once('close', done)
      if (response.destroyed) return
      if (isForwardedWatch) this.#watches.add(socket, response)
      serve()
    }, kind)
  }

  readonly #isSaturated = (): boolean => {
    const before = this.#utilization
    this.#utilization = performance.eventLoopUtilization()
    const { utilization } = performance.eventLoopUtilization(this.#utilization, before)
    return utilization >= saturation || this.#throttle.waiting > 0
  }
}
