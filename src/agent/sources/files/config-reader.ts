import type { ConfigLoad, ConfigSource, LoadedFile } from '../../../config/index.js'
import type { Clock, Timer } from '../../../lib/async/clock.js'
import { pause } from '../../../lib/async/pause.js'
import { readSignature } from '../../../lib/fs/file-signature.js'
import { readSmallFile } from '../../../lib/fs/small-files.js'
import { platform } from '../../../lib/platform/index.js'

/** The part of `ConfigSource` that an agent uses. */
export type ReloadSource = Pick<ConfigSource, 'load' | 'preview' | 'watchTargets' | 'readFiles'>

interface ConfigReaderDependencies {
  readonly source: ReloadSource
  readonly clock: Clock
  /** Whether `auto_reload_config` is on. */
  readonly autoReloads: () => boolean
  /** Requests a reload of these files. */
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
   * Loads the `changed` files, or all files for a requested reload. A changed file that is invalid is read again until
   * it stays the same, so that a write in progress is not reported as an error.
   */
  async read(changed?: ReadonlySet<string>): Promise<ConfigLoad> {
    const { source, clock } = this.#deps
    let load = source.load(changed, clock.monotonic())
    let saved = load.savedFiles
    for (let attempt = 1; changed !== undefined && attempt < maxReadAttempts && !this.#isClosed; attempt++) {
      if (!mayBeUnfinished(load, changed, saved)) break
      await pause(clock, partialWriteMs)
      const next = source.load(changed, clock.monotonic())
      const savedBefore = [...load.savedFiles].filter(path => readSignature(path) !== undefined)
      saved = next.savedFiles
      load = { ...next, isDelayed: false, savedFiles: new Set([...savedBefore, ...saved]) }
    }
    return load
  }

  /** Call it with every load that is applied, including the first one and those that {@link read} did not return. */
  schedule({ waiting, files }: ConfigLoad): void {
    const { source, clock, autoReloads, onDue } = this.#deps
    this.#cancelTimers()
    if (this.#isClosed) return
    if (autoReloads()) this.#retry(files.filter(isUnreadable).map(({ path }) => path))
    if (waiting.length === 0) return
    const due = Math.min(...waiting.map(({ at }) => at))
    this.#removalTimer = clock.after(Math.max(due - clock.monotonic(), 1), () => {
      // An entry may have moved to a file whose event was lost, so all directories are compared before it is removed.
      onDue(new Set(autoReloads() ? [...waiting.map(({ path }) => path), ...source.watchTargets.folders] : []))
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

const mayBeUnfinished = (load: ConfigLoad, changed: ReadonlySet<string>, saved: ReadonlySet<string>): boolean =>
  load.diagnostics.some(
    ({ severity, code, at }) =>
      severity === 'error'
      && at !== undefined
      && (saved.has(at.file)
        || (code === 'unreadable' && changed.has(at.file) && platform.files.inUseCodes.length > 0)),
  )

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
