import { waitAtMost } from '../../../lib/async/wait-at-most.js'
import type { Reloader } from './reload.js'
import { ConfigWatcher, type WatcherDependencies } from './watcher.js'

/** Milliseconds after which files are watched even if the first sync has not finished. */
const watchAfterMs = 2000

interface AutoReloadDependencies extends WatcherDependencies {
  readonly reloader: Reloader
}

/** Reloads the config files when they change, unless `auto_reload_config` is off. */
export class AutoReload {
  readonly #deps: AutoReloadDependencies
  #isClosed = false
  #watcher: ConfigWatcher | undefined

  constructor(deps: AutoReloadDependencies) {
    this.#deps = deps
  }

  /** Resolves once the files are being watched. */
  async start(firstSync: Promise<void>): Promise<void> {
    const { reloader, clock } = this.#deps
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
  }
}
