import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import type { Reloader } from './reload.js'
import { ConfigWatcher, type WatcherDependencies } from './watcher.js'
import type { ServiceSource, ApplyDeclarations } from '../source.js'
import { fileKind } from './kind.js'

/** Milliseconds after which files are watched even if the first sync has not finished. */
const watchAfterMs = 2000

interface FileSourceDeps extends WatcherDependencies {
  readonly reloader: Reloader
  /** Resolves when the agent's entries are in the catalog for the first time. */
  readonly firstSync: Promise<void>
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
    if (this.#isClosed) return
    this.#watcher = new ConfigWatcher(this.#deps, changed => {
      reloader.reloadInBackground(changed)
    })
    await this.#watcher.start()
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await this.#watcher?.close()
    await this.#deps.reloader.close()
  }
}
