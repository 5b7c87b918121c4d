import { excludePrefix } from '../mirror/exclusions.js'
import { setMirrorExclusions, type Catalog } from '../../catalog/index.js'
import type { Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { Problem } from '../../lib/problem.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { consulApiOf } from './consul-api.js'

type MirrorSettings = Settings['mirror']

interface ExclusionDeps {
  readonly catalog: Catalog
  readonly clock: Clock
  readonly log: Logger
}

const retryDelayMs = 1000

/**
 * Applies `mirror.kv_exclude`. Mirroring a prefix again overwrites its keys, so it is not enough that the leader's
 * files lack the prefix. The leader must have seen the prefix being removed from them, or be the only server.
 */
export class MirrorExclusions {
  readonly #deps: ExclusionDeps
  /**
   * The prefixes that this server saw being removed from its files. Each maps to the revision that the mirror's record
   * had at that time.
   */
  readonly #withdrawn = new Map<string, number | undefined>()
  #settings: MirrorSettings | undefined
  #error: unknown

  constructor(deps: ExclusionDeps) {
    this.#deps = deps
  }

  withdraw(prefixes: readonly string[]): void {
    for (const prefix of prefixes) this.#withdrawn.set(prefix, this.#deps.catalog.mirror.get()?.modified)
  }

  /** Mirrors the prefixes again that the operator no longer excludes. */
  async resume(settings: MirrorSettings): Promise<void> {
    const { catalog, log } = this.#deps
    const isOnlyServer = catalog.members.servers().filter(({ state }) => state !== 'left').length === 1
    const prefixes = this.#missingFrom(settings).filter(
      prefix => isOnlyServer || this.#withdrawn.get(prefix) === catalog.mirror.get()?.modified,
    )
    if (prefixes.length === 0) return
    await catalog.execute(setMirrorExclusions(excluded => excluded.filter(prefix => !prefixes.includes(prefix))))
    log.info('mirroring prefixes again', { prefixes })
  }

  start(settings: MirrorSettings): { close(): void } {
    return untilClosed(async closed => {
      const { catalog, clock, log } = this.#deps
      const failures = new DeduplicatingLog(log, clock)
      this.#settings = settings
      this.#error = undefined
      closed.addEventListener('abort', () => (this.#settings = undefined))
      const isPending = (prefix: string): boolean => catalog.mirror.get()?.excluded.includes(prefix) === false
      while (!closed.aborted && settings.kvExclude.some(isPending)) {
        let failure: unknown
        for (const prefix of settings.kvExclude.filter(isPending))
          await this.#exclude(settings, prefix, closed).catch((error: unknown) => {
            failure = error
            const fields = { prefix, reason: errorMessage(error) }
            if (!closed.aborted)
              failures.log('warn', 'cannot take a prefix out of the mirror; retrying', prefix, fields)
          })
        if (this.#settings === settings) this.#error = failure
        await pause(clock, retryDelayMs, closed)
      }
    })
  }

  /** Names no prefix. */
  problems(): readonly Problem[] {
    if (this.#settings === undefined) return []
    const problem = (cause: string, remedy: string): Problem => ({
      code: 'mirror-exclusion',
      subject: 'mirror.kv_exclude',
      cause,
      remedy,
    })
    const error = this.#error
    const { length } = this.#missingFrom(this.#settings)
    const hint = error instanceof MusterError ? error.hint : undefined
    return [
      ...(error === undefined ? [] : [problem(errorMessage(error), hint ?? 'the leader keeps trying')]),
      ...(length === 0
        ? []
        : [
            problem(
              `the leader's files lack ${length} of the excluded prefixes, whose keys stay excluded`,
              'add the prefixes to mirror.kv_exclude on all servers; if you want them mirrored again, add them first and then remove them while the leader is running',
            ),
          ]),
    ]
  }

  async #exclude(settings: MirrorSettings, prefix: string, closed: AbortSignal): Promise<void> {
    const { catalog, log } = this.#deps
    await excludePrefix({ catalog, source: consulApiOf(settings) }, prefix, closed)
    log.info('took a prefix out of the mirror', { prefix })
  }

  #missingFrom({ kvExclude }: MirrorSettings): readonly string[] {
    return this.#deps.catalog.mirror.get()?.excluded.filter(prefix => !kvExclude.includes(prefix)) ?? []
  }
}
