import type { Readiness as AgentReadiness } from '../../agent/index.js'
import { MusterError } from '../../lib/errors.js'
import { pollUntil } from '../../lib/async/poll-until.js'
import { isSingleServer, type Settings } from '../../config/index.js'
import type { RouteDeps } from '../deps.js'
import type { Endpoint } from '../route.js'

/** Readiness poll interval for held requests, in milliseconds. */
const pollIntervalMs = 25

interface ReadinessDeps {
  readonly agent: Pick<RouteDeps['agent'], 'readiness'>
  readonly catalog: Pick<RouteDeps['catalog'], 'loaded'>
  readonly clock: RouteDeps['clock']
}

/** Holds or rejects requests until the data that they need is loaded. */
export class ReadinessGate {
  readonly #deps: ReadinessDeps

  constructor(deps: ReadinessDeps) {
    this.#deps = deps
  }

  /** Whether both catalog reads and agent-local reads can be served right now. */
  now(settings: Settings): boolean {
    if (!this.#deps.catalog.loaded) return false
    const readiness = this.#deps.agent.readiness()
    return readiness.ready || (!isSingleServer(settings) && readiness.restored === true)
  }

  /**
   * Waits until the endpoint can be served. Returns undefined instead of a promise if it can be served immediately.
   *
   * A single server serves nothing until its own entries are in the catalog. A cluster member serves agent-local
   * endpoints once its local state is restored, and catalog endpoints once the catalog is loaded, which requires a
   * formed cluster. Early requests are held so that clients need not handle startup. An agent that is shutting down
   * rejects them immediately.
   * @throws MusterError 503 NOT_READY, or 500 STORE_NO_LEADER if the catalog does not load within the hold timeout
   */
  check(endpoint: Endpoint, settings: Settings): Promise<void> | undefined {
    if (endpoint.whileNotReady === true || this.now(settings)) return undefined
    return this.#wait(endpoint, settings)
  }

  async #wait(endpoint: Endpoint, settings: Settings): Promise<void> {
    const { catalog } = this.#deps
    const { rpcHoldTimeout } = settings.cluster
    if (isSingleServer(settings)) {
      await this.#waitForAgent(({ ready }) => ready, rpcHoldTimeout)
      if (!catalog.loaded) throw new MusterError('NOT_READY', 'the catalog is being loaded', { status: 503 })
    } else if (endpoint.accepts !== 'forwarded') {
      await this.#waitForAgent(readiness => readiness.ready || readiness.restored === true, rpcHoldTimeout)
    } else if (!(await this.#pollUntil(rpcHoldTimeout, () => catalog.loaded))) {
      throw new MusterError('STORE_NO_LEADER', 'No cluster leader', { status: 500 })
    }
  }

  /** Waits up to `ms` for the agent's readiness to satisfy `isSufficient`. */
  async #waitForAgent(isSufficient: (readiness: AgentReadiness) => boolean, ms: number): Promise<void> {
    const { agent } = this.#deps
    const isDecided = (readiness: AgentReadiness): boolean =>
      isSufficient(readiness) || (!readiness.ready && readiness.ending === true)
    await this.#pollUntil(ms, () => isDecided(agent.readiness()))
    const readiness = agent.readiness()
    if (!readiness.ready && !isSufficient(readiness))
      throw new MusterError('NOT_READY', readiness.reason, { status: 503 })
  }

  #pollUntil(limit: number, condition: () => boolean): Promise<boolean> {
    return pollUntil(this.#deps.clock, { limit, poll: pollIntervalMs }, condition)
  }
}
