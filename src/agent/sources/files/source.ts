import type { Clock } from '../../../lib/async/clock.js'
import { isConfigFile, isNotTemporaryFile, mayWarnAbout, type WatchTargets } from '../../../config/index.js'
import type { Logger } from '../../../lib/telemetry/index.js'
import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import type { InitialLoad, Reloader } from './reload.js'
import { ConfigWatcher, type WatcherDependencies, type WatchTarget } from './watcher.js'
import type { ServiceSource, ApplyDeclarations } from '../source.js'
import { fileKind } from './kind.js'

/** Milliseconds after which files are watched even if the first sync has not finished. */
const watchAfterMs = 2000

interface FileSourceDeps extends Pick<WatcherDependencies, 'watchDirectory'> {
  readonly reloader: Reloader
  readonly initial: InitialLoad
  readonly source: { readonly watchTargets: WatchTargets }
  readonly configPaths: readonly string[]
  readonly readsAnyName: boolean
  /** Resolves when the agent's entries are in the catalog for the first time. */
  readonly firstSync: Promise<void>
  readonly clock: Clock
  readonly log: Logger
}

/** Declares what the configuration files contain, and reloads them when they change. */
export class FileSource implements ServiceSource {
  readonly kind = fileKind
  readonly #deps: FileSourceDeps
  #isClosed = false
  #watcher: ConfigWatcher | undefined

  constructor(deps: FileSourceDeps) {
    this.#deps = deps
  }

  async start(update: ApplyDeclarations): Promise<void> {
    const { reloader, firstSync, clock } = this.#deps
    reloader.start(update)
    if (!reloader.settings.autoReloadConfig) return
    // The watcher stats every file, which would delay the first sync.
    await waitAtMost(clock, watchAfterMs, firstSync)
    if (!this.#isClosed) await this.#watch()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#watcher?.close()
    await this.#deps.reloader.close()
  }

  #watch(): Promise<void> {
    const { reloader, source, configPaths, clock, log, initial, readsAnyName } = this.#deps
    const folders = new Set(source.watchTargets.folders)
    this.#watcher = new ConfigWatcher({
      targets: configPaths.map((path): WatchTarget => ({ path, kind: folders.has(path) ? 'directory' : 'file' })),
      isConfigFile: readsAnyName ? isNotTemporaryFile : isConfigFile,
      mayWarnAbout,
      watchDirectory: this.#deps.watchDirectory,
      clock,
      log,
      onChange: changed => {
        reloader.reloadInBackground(changed)
      },
    })
    return this.#watcher.start(
      initial.load.files.map(file => file.path),
      initial.at,
    )
  }
}
