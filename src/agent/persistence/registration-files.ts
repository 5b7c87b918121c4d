import { readdirSync, statSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import { maintenanceCheckId } from '../checks/maintenance.js'
import { parsePersistedCheck, parsePersistedService, type PersistedCheck } from './persisted-format.js'
import { flushFolder, isTemporary } from '../../lib/fs/durable-files.js'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import type { ServiceDefinition } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'

/** Registrations that release 4b75d01 persisted as one file each. */
interface LegacyRegistrations {
  readonly services: readonly ServiceDefinition[]
  readonly checks: readonly (readonly [id: string, check: PersistedCheck])[]
  /** Deletes the files. Call it once their entries are durable elsewhere. */
  readonly remove: () => Promise<void>
}

/** Reads the files in `services/` and `checks/` of a data directory. */
export function legacyRegistrations(dataDir: string, log: Logger): LegacyRegistrations {
  const services = new EntryFiles(join(dataDir, 'services'), log)
  const checks = new EntryFiles(join(dataDir, 'checks'), log)
  return {
    services: services.load(parsePersistedService),
    checks: checks.load(parsePersistedCheck).map(check => [idOf(check), check]),
    remove: async () => {
      await services.remove()
      await checks.remove()
    },
  }
}

const idOf = (entry: PersistedCheck): string =>
  entry.Source === 'remote' ? entry.Check.id : maintenanceCheckId(entry.ServiceID === '' ? undefined : entry.ServiceID)

class EntryFiles {
  readonly #directory: string
  readonly #log: Logger
  readonly #loaded: string[] = []

  constructor(directory: string, log: Logger) {
    this.#directory = directory
    this.#log = log
  }

  /** Returns the entries that `parse` accepts. Other files are logged and left in place. */
  load<Entry>(parse: (value: unknown) => Entry | undefined): readonly Entry[] {
    const entries: Entry[] = []
    for (const name of this.#names()) {
      const path = join(this.#directory, name)
      if (isTemporary(name)) continue
      try {
        if (statSync(path).isDirectory()) continue
        const entry = parse(JSON.parse(readSmallFile(path) ?? ''))
        if (entry === undefined) {
          this.#log.warn('skipped a persisted entry that is not of this version', { path })
          continue
        }
        entries.push(entry)
        this.#loaded.push(path)
      } catch (error) {
        this.#log.warn('skipped an unreadable persisted entry', { path, error: errorMessage(error) })
      }
    }
    return entries
  }

  /** Durably deletes the files that were loaded. */
  async remove(): Promise<void> {
    if (this.#loaded.length === 0) return
    for (const path of this.#loaded.splice(0)) await rm(path, { force: true })
    await flushFolder(this.#directory)
  }

  #names(): readonly string[] {
    try {
      return readdirSync(this.#directory).sort()
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return []
      throw error
    }
  }
}
