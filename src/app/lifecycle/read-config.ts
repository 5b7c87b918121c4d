import os from 'node:os'
import { noPersistence, type InitialLoad, type Persistence } from '../../agent/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import {
  configPaths,
  ConfigSource,
  expandEnvFlag,
  machineInterfaces,
  type AgentHistory,
  type ConfigFormat,
  type ConfigLoad,
  type LastGoodStore,
  type Settings,
} from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { openDataDir } from './data-dir.js'
import { readHistory } from './role-file.js'

/** The agent's startup configuration and persisted state. */
export interface StartConfig {
  readonly source: ConfigSource
  readonly initial: InitialLoad
  readonly settings: Settings
  readonly persistence: Persistence
  readonly paths: readonly string[]
  readonly format: ConfigFormat | undefined
  /** Supplies the IDs of services not declared in files, once the agent exists. Checks in files may refer to them. */
  knownServices(ids: () => Iterable<string>): void
  /** The configuration that a restart would load if the data directory had this history. Changes nothing. */
  preview(history: AgentHistory): ConfigLoad
  /** Starts persisting the last good contents of files. Call it once the data directory is locked. */
  persistLastGood(): void
}

/**
 * Reads the configuration at startup. The last good contents are in the data directory, whose path may itself be set in
 * the files, so the files may be read twice.
 * @throws MusterError CONFIG_REFUSED, carrying the load, if the agent cannot start with it; DATA_DIR
 */
export function readStartConfig(flags: ParsedFlags, clock: Clock, log: Logger): StartConfig {
  const format = configFormat(flagValue(flags, 'config-format'))
  const paths = configPaths(flags)
  const at = clock.now()
  const startedAt = clock.monotonic()
  let known: () => Iterable<string> = () => []
  const open = (lastGood: LastGoodStore, history = readHistory): ConfigSource =>
    new ConfigSource({
      paths,
      flags,
      hostname: os.hostname(),
      interfaces: machineInterfaces,
      lastGood,
      knownServices: () => known(),
      history,
      ...(format !== undefined && { format }),
      ...(flagIsSet(flags, expandEnvFlag.name) && { expandFrom: process.env }),
    })
  let late = new BufferedLastGood([])
  let source = open(late)
  let load = source.load()
  const dataDir = flagIsSet(flags, 'dev')
    ? ''
    : (load.settings?.dataDir ?? flagValue(flags, 'data-dir') ?? 'muster-data')
  const persistence = dataDir === '' ? noPersistence() : openDataDir(dataDir, clock, log)
  const registered = isClean(load) ? [] : persistence.restore().services.map(({ id }) => id)
  known = () => registered
  if (!isClean(load) && (persistence.lastGood.all().length > 0 || registered.length > 0)) {
    late = new BufferedLastGood(persistence.lastGood.all())
    source = open(late)
    load = source.load()
  }
  if (!load.mayStart || load.settings === undefined) {
    void persistence.discard()
    throw new ConfigRejectedError(load)
  }
  return {
    source,
    settings: load.settings,
    persistence,
    paths,
    format,
    initial: { load, at, took: clock.monotonic() - startedAt },
    knownServices: ids => {
      known = ids
    },
    preview: history => open(new BufferedLastGood(persistence.lastGood.all()), () => history).load(),
    persistLastGood: () => {
      late.become(persistence.lastGood)
    },
  }
}

export class ConfigRejectedError extends MusterError {
  constructor(readonly load: ConfigLoad) {
    super('CONFIG_REFUSED', 'the configuration has errors', {
      hint: 'nothing was started; fix the errors above ("muster validate" checks the files without an agent)',
    })
  }
}

/**
 * Whether a load needs no persisted state: there are no errors, and no file is empty (an empty file falls back to its
 * last good content).
 */
const isClean = (load: ConfigLoad): boolean =>
  load.settings !== undefined
  && load.diagnostics.every(({ severity, code }) => severity !== 'error' && code !== 'empty-file')

function configFormat(text: string | undefined): ConfigFormat | undefined {
  if (text === undefined || text === 'json' || text === 'hcl') return text
  throw new MusterError('USAGE', `-config-format: "${text}" is not known`, { hint: 'json and hcl are allowed' })
}

/** Buffers last good contents until the data directory is known and locked. */
class BufferedLastGood implements LastGoodStore {
  #buffered: Map<string, string | undefined> | undefined
  #store: LastGoodStore | undefined

  constructor(persisted: ReturnType<LastGoodStore['all']>) {
    this.#buffered = new Map(persisted.map(({ path, text }) => [path, text]))
  }

  all(): ReturnType<LastGoodStore['all']> {
    return (
      this.#store?.all()
      ?? [...(this.#buffered ?? [])].flatMap(([path, text]) => (text === undefined ? [] : { path, text }))
    )
  }

  set(path: string, text: string | undefined): void {
    if (this.#store === undefined) this.#buffered?.set(path, text)
    else this.#store.set(path, text)
  }

  /** Flushes to the real store and removes its entries for files that were not set again. */
  become(store: LastGoodStore): void {
    this.#store = store
    const known = new Map(store.all().map(({ path, text }) => [path, text]))
    for (const path of known.keys()) if (!this.#buffered?.has(path)) store.set(path, undefined)
    for (const [path, text] of this.#buffered ?? []) if (known.get(path) !== text) store.set(path, text)
    this.#buffered = undefined
  }
}
