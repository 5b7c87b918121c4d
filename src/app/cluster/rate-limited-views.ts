import { isDeepStrictEqual } from 'node:util'
import { isNeverCurrent, Views, type ViewsOptions } from '../../cluster/index.js'
import type { AgentTokens } from '../acl/agent-tokens.js'
import type { Settings } from '../../config/index.js'
import type { Metrics } from '../../lib/telemetry/index.js'

/** Opens the agent's views and rate-limits their updates according to the current cache settings. */
export class RateLimitedViews {
  #cache: Settings['cache']
  readonly #tokens: Pick<AgentTokens, 'dns'>
  readonly #byDatacenter = new Map<string, Views>()

  /** @param tokens the agent's tokens; views use the DNS token because DNS clients see their content */
  constructor({ cache, datacenter }: Settings, tokens: Pick<AgentTokens, 'dns' | 'onSet'>, metrics: Metrics) {
    this.#cache = cache
    this.#tokens = tokens
    tokens.onSet(() => {
      this.#renew()
    })
    metrics.gauges('views.age_seconds', 'Seconds since the cached data of a datacenter was known to be current', {
      label: 'datacenter',
      read: () =>
        Object.fromEntries(
          [...this.#byDatacenter].flatMap(([name, views]) =>
            isNeverCurrent(views.age()) ? [] : [[name || datacenter, views.age() / 1000]],
          ),
        ),
    })
  }

  /** The views by datacenter; '' is the agent's own. */
  get all(): ReadonlyMap<string, Views> {
    return this.#byDatacenter
  }

  open(datacenter: string, options: Omit<ViewsOptions, 'rateLimit' | 'token'>): Views {
    const rateLimit = () =>
      this.#cache.entryFetchRate > 0
        ? { rate: this.#cache.entryFetchRate, burst: this.#cache.entryFetchMaxBurst }
        : undefined
    const views = new Views({ ...options, rateLimit, token: () => this.#tokens.dns })
    this.#byDatacenter.set(datacenter, views)
    return views
  }

  update({ cache }: Settings): void {
    if (isDeepStrictEqual(cache, this.#cache)) return
    this.#cache = cache
    this.#renew()
  }

  #renew(): void {
    for (const views of this.#byDatacenter.values()) views.reopen()
  }
}
