import fs from 'node:fs'
import path from 'node:path'
import { Catalog, countWrittenData, incompleteRestoreKey, isSaved } from '../../catalog/index.js'
import type { CatalogSummary } from '../../cluster/index.js'
import type { Declared, Settings } from '../../config/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { moveAsideSync, removeFileSync } from '../../lib/fs/durable-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { openLmdbStore, type Snapshot, type Store } from '../../store/index.js'
import { storeFolder } from '../startup/data-dir.js'
import { moveMarker } from '../startup/role-file.js'
import { initialValuesOf } from '../../setup/index.js'

interface PreviousStoreDeps {
  readonly settings: Settings
  readonly declared: Pick<Declared, 'objects'>
  readonly nodeId: string
  readonly clock: Clock
  readonly log: Logger
}

/** A single server's data that the agent does not serve. */
export interface UnusedCatalog {
  readonly directory: string
  /** For example `keys: 3, sessions: 1`. */
  readonly contents: string
  readonly remedy: string
}

/** The store that an agent has from its time as a single server, now that it has another role. */
export class PreviousStore {
  readonly summary: CatalogSummary
  readonly #deps: PreviousStoreDeps
  readonly #directory: string
  readonly #contents: string
  #isUnused = false

  private constructor(deps: PreviousStoreDeps, directory: string, summary: CatalogSummary, contents: string) {
    this.#deps = deps
    this.#directory = directory
    this.summary = summary
    this.#contents = contents
  }

  /** Resolves with undefined if there is no store. One that cannot be read counts as having data. */
  static async inspect(deps: PreviousStoreDeps): Promise<PreviousStore | undefined> {
    const { settings, nodeId, clock } = deps
    const directory = path.resolve(settings.dataDir, storeFolder)
    if (settings.dataDir === '' || !fs.existsSync(directory)) return undefined
    const owner = {
      id: nodeId,
      name: settings.nodeName,
      initialToken: settings.acl.tokens.initialManagement,
      isInitialValue: initialValuesOf(deps.declared),
    }
    try {
      const catalog = await withStore(directory, async store => {
        const loaded = await Catalog.open({ store, clock })
        loaded.close()
        return loaded
      })
      const counts = Object.entries(countWrittenData(catalog, owner))
      const summary = { records: counts.reduce((sum, [, count]) => sum + count, 0), revision: catalog.revision }
      return new PreviousStore(deps, directory, summary, counts.map(([kind, count]) => `${kind}: ${count}`).join(', '))
    } catch (error) {
      return new PreviousStore(deps, directory, { records: 1, revision: 0 }, `unknown: ${errorMessage(error)}`)
    }
  }

  /** Set while the agent uses another catalog although this store has data, until its directory is removed. */
  get unused(): UnusedCatalog | undefined {
    const directory = this.#directory
    if (!this.#isUnused || this.summary.records === 0 || !fs.existsSync(directory)) return undefined
    const remedy =
      `to import it, move ${directory} into an empty directory DIR, run "muster agent -data-dir=DIR -http-port=18500 `
      + '-dns-port=-1", then "muster import -from=127.0.0.1:18500"; delete the directory if you do not need its data'
    return { directory, contents: this.#contents, remedy }
  }

  /** Records that the agent uses another catalog, and warns if that leaves data behind. */
  markUnused(): void {
    this.#isUnused = true
    const { unused } = this
    if (unused !== undefined)
      this.#deps.log.child('store').warn('the data of a single-server catalog is not in the cluster', { ...unused })
  }

  /** Returns the contents without the entries that apply only to the single server. */
  async read(): Promise<Snapshot> {
    const { revision, entries } = await withStore(this.#directory, store => store.load())
    return { revision, entries: entries.filter(({ key }) => isSaved(key) || key === incompleteRestoreKey) }
  }

  /** Renames the directory to `store.imported`. */
  onImported(): void {
    if (!fs.existsSync(this.#directory)) return
    removeFileSync(moveMarker(this.#deps.settings.dataDir))
    moveAsideSync(this.#directory, `${this.#directory}.imported`)
  }
}

async function withStore<Result>(directory: string, use: (store: Store) => Promise<Result>): Promise<Result> {
  const store = await openLmdbStore({ directory })
  try {
    return await use(store)
  } finally {
    await store.close()
  }
}
