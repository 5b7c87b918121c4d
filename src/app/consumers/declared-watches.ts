import { hash } from 'node:crypto'
import type { Agent } from '../../agent/index.js'
import { watchPlan, Watches, type WatchSource, type WatchState } from '../../consumers/watch/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { watchGroup, type ObservedCheck } from '../../model/observed-check.js'
import { withOwnHealth } from './local-api.js'

interface DeclaredWatchesDeps {
  readonly agent: Agent
  readonly source: WatchSource
  readonly clock: Clock
  readonly log: Logger
}

/** The definition may contain a token. */
const keyOf = ({ plan }: WatchState): string => `watch ${hash('sha256', plan.identity, 'base64url').slice(0, 16)}`

/** Runs the watches that the configuration declares. */
export class DeclaredWatches {
  readonly #deps: DeclaredWatchesDeps
  readonly #watches: Watches
  #isRunning = false

  constructor(deps: DeclaredWatchesDeps) {
    const { agent, clock, log } = deps
    const source: WatchSource = { get: (path, signal) => deps.source.get(withOwnHealth(path, agent), signal) }
    this.#deps = deps
    this.#watches = new Watches({ source, clock, log, secrets: agent.expansion.secrets })
  }

  /** Starts the declared watches and updates them on each reload. */
  start(): void {
    this.#isRunning = true
    this.#deps.agent.onReload(() => {
      this.#update()
    })
    this.#update()
  }

  /** Undefined while the watches do not run, before the start and after the stop. */
  observe(): readonly ObservedCheck[] | undefined {
    if (!this.#isRunning) return undefined
    return this.#watches.states().map(state => ({
      key: keyOf(state),
      group: watchGroup,
      kind: 'watch',
      id: state.plan.position,
      service: '',
      runs: state.runs,
      isCritical: state.error !== undefined,
      isInMaintenance: false,
    }))
  }

  /** Runs the selected handlers again if they have failed. They would otherwise wait until their data changes. */
  retry(isSelected: (key: string) => boolean): void {
    this.#watches.restart(state => state.error !== undefined && isSelected(keyOf(state)))
  }

  problems(): readonly Problem[] {
    const remedy = 'correct the handler, whose output is in the log; it runs again when the watched data changes'
    return this.#watches
      .states()
      .flatMap(({ plan, error }): Problem | [] =>
        error === undefined ? [] : { code: 'watch-failed', subject: plan.position, cause: error, remedy },
      )
  }

  close(): Promise<void> {
    this.#isRunning = false
    return this.#watches.close()
  }

  /** An invalid watch is logged and skipped. */
  #update(): void {
    const { agent, log } = this.#deps
    const plans = agent.declared.watches.flatMap(declared => {
      try {
        return [watchPlan(declared)]
      } catch (error) {
        log.error('failed to start a watch', { error: errorMessage(error) })
        return []
      }
    })
    this.#watches.update(plans)
  }
}
