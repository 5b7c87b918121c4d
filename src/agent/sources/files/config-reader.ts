import type { ConfigLoad, ConfigSource, LoadedFile } from '../../../config/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import { runAtOnce, runInSlices, type Work } from '../../../lib/async/in-slices.js'
import { pause } from '../../../lib/async/pause.js'
import { readSmallFile } from '../../../lib/fs/small-files.js'
import { platform } from '../../../lib/platform/index.js'

interface ConfigReaderDependencies {
  readonly source: ConfigSource
  readonly clock: Clock
  /** Whether `auto_reload_config` is on. */
  readonly autoReloads: () => boolean
  /** Requests a reload of these paths. There are none if only a delay has ended. */
  readonly onDue: (changed: ReadonlySet<string>) => void
}

/** An invalid file modified within this many milliseconds may be partially written. */
const partialWriteMs = 100
/** Maximum reads of a file that keeps changing before its errors are reported. */
const maxReadAttempts = 10
/** Milliseconds between attempts to read a file that has been reported as unreadable. */
const unreadableRetryMs = 1000

/** Reads the config files for a reload, and requests the reloads that no file event announces. */
export class ConfigReader {
  readonly #deps: ConfigReaderDependencies
  #removalTimer: Timer | undefined
  #retryTimer: Timer | undefined
  #isClosed = false

  constructor(deps: ConfigReaderDependencies) {
    this.#deps = deps
  }

  /**
   * Loads the `changed` files, and calls `apply` at once. A changed file that is invalid is read again until it stays
   * the same, so that a write in progress is not reported as an error.
   */
  async loadChanges<Result>(changed: ReadonlySet<string>, apply: (load: ConfigLoad) => Result): Promise<Result> {
    const { source, clock } = this.#deps
    let previous: ConfigLoad | undefined
    for (let attempt = 1; ; attempt++) {
      const work = source.prepare({ cause: 'file-event', changed, now: clock.monotonic() })
      const applied = await runPrepared(work, decision => {
        const isLast = attempt === maxReadAttempts || this.#isClosed
        if (isLast || !mayBeUnfinished(decision.load, previous, changed))
          return { result: apply(source.commit(decision)) }
        previous = decision.load
        return undefined
      })
      if (applied !== undefined) return applied.result
      await pause(clock, partialWriteMs)
    }
  }

  /** Loads all files, and calls `apply` at once. */
  async loadAll<Result>(now: number, apply: (load: ConfigLoad) => Result): Promise<Result> {
    const { source } = this.#deps
    return runPrepared(source.prepare({ cause: 'reload', now }), decision => apply(source.commit(decision)))
  }

  /** Loads without reading any file. The caller must apply the result. */
  loadUnchanged(cause: 'timer' | 'known-services', now: number): ConfigLoad {
    const { source } = this.#deps
    return source.commit(runAtOnce(source.prepare({ cause, now })))
  }

  /** Call it with every load that is applied, including the first one. */
  schedule({ waiting, wakeAt, files }: ConfigLoad): void {
    const { source, clock, autoReloads, onDue } = this.#deps
    this.#cancelTimers()
    if (this.#isClosed) return
    if (autoReloads()) this.#retry(files.filter(isUnreadable).map(({ path }) => path))
    if (wakeAt === undefined) return
    this.#removalTimer = clock.after(Math.max(wakeAt - clock.monotonic(), 1), () => {
      // An entry may have moved to a file whose event was lost, so all directories are compared before it is removed.
      onDue(new Set(autoReloads() ? [...waiting, ...source.directories] : []))
    })
  }

  close(): void {
    this.#isClosed = true
    this.#cancelTimers()
  }

  #cancelTimers(): void {
    this.#removalTimer?.cancel()
    this.#retryTimer?.cancel()
  }

  /** No event reports that another program has released a file, so this requests a reload once a read succeeds. */
  #retry(paths: readonly string[]): void {
    if (paths.length === 0) return
    this.#retryTimer = this.#deps.clock.after(unreadableRetryMs, () => {
      if (paths.some(isReadableOrGone)) this.#deps.onDue(new Set(paths))
      else this.#retry(paths)
    })
  }
}

/** Calls `use` in the slice in which the work ends, so that no other load comes between a decision and its commit. */
function runPrepared<Decision, Result>(
  work: Work<Decision>,
  use: (decision: Decision) => Result,
): Result | Promise<Result> {
  function* both(): Work<Result> {
    return use(yield* work)
  }
  return runInSlices(both())
}

/** Whether a saved file has an error and differs from the `previous` attempt, or another program has it open. */
function mayBeUnfinished(load: ConfigLoad, previous: ConfigLoad | undefined, changed: ReadonlySet<string>): boolean {
  const hashes = (one: ConfigLoad | undefined) => new Map(one?.files.map(({ path, hash }) => [path, hash]))
  const errors = load.diagnostics.filter(({ severity }) => severity === 'error')
  if (errors.length === 0) return false
  const now = hashes(load)
  const before = hashes(previous)
  const isBeingWritten = (file: string): boolean => load.savedFiles.has(file) && now.get(file) !== before.get(file)
  const mayBeInUse = (file: string): boolean => changed.has(file) && platform.files.inUseCodes.length > 0
  return errors.some(
    ({ code, at }) => at !== undefined && (isBeingWritten(at.file) || (code === 'unreadable' && mayBeInUse(at.file))),
  )
}

const isUnreadable = ({ hash, diagnostics }: LoadedFile): boolean =>
  hash === '' && diagnostics.some(({ code }) => code === 'unreadable')

function isReadableOrGone(path: string): boolean {
  try {
    readSmallFile(path)
    return true
  } catch {
    return false
  }
}
