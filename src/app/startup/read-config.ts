import path from 'node:path'
import { noPersistence, type InitialLoad, type Persistence } from '../../agent/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { flagIsSet, flagValue, type ParsedFlags } from '../../lib/process/flags.js'
import {
  isAboutBlankFile,
  configPaths,
  ConfigSource,
  deployedAmong,
  expandEnvFlag,
  assertRoleSupported,
  isOwnLastGood,
  machineInterfaces,
  sharedLastGood,
  type ConfigFormat,
  type ConfigLoad,
  type LastGoodStore,
  type Settings,
  type SourceInput,
} from '../../config/index.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { platform } from '../../lib/platform/index.js'
import { hasPersistedAgentToken } from './persisted-tokens.js'
import type { AgentConfig } from '../../setup/index.js'
import { openDataDir } from './data-dir.js'
import { loadOwnPaths, type PathsLoad } from './own-paths.js'
import { previousDataDirs, recordDataDir, usedDataDirs } from './previous-data-dir.js'
import { readHistory } from './role-file.js'
import { lacksSetup, withSetupCopies } from './setup-copies.js'

/** The agent's startup configuration and persisted state. */
export interface StartConfig extends AgentConfig {
  readonly source: ConfigSource
  readonly initial: InitialLoad
  readonly persistence: Persistence
  /** Supplies the IDs of services not declared in files, once the agent exists. Checks in files may refer to them. */
  setKnownServices(ids: () => Iterable<string>): void
  /** Starts persisting the last valid versions of files. Call it once the data directory is locked. */
  persistLastGood(): void
}

/**
 * Reads the configuration at startup. The last valid versions are in the data directory, whose path may itself be set
 * in the files, so the files are read again if any has errors or is missing.
 * @throws MusterError CONFIG_REFUSED, carrying the load, if the agent cannot start with it; DATA_DIR
 */
export function readStartConfig(given: ParsedFlags, clock: Clock, log: Logger): StartConfig {
  const flags = withConsentVariable(given)
  const format = configFormat(flagValue(flags, 'config-format'))
  const at = clock.now()
  const startedAt = clock.monotonic()
  let known: () => Iterable<string> = () => []
  const open = (paths: readonly string[], lastGood: LastGoodStore, history = readHistory, withFlags = flags) =>
    new ConfigSource({ ...inputOf(paths, withFlags), lastGood, knownServices: () => known(), history })
  const attempt: LoadDeps['attempt'] = (paths, persistence, stored = []) => {
    const registered = persistence?.restore().services.map(({ id }) => id) ?? []
    known = () => registered
    const bufferedLastGood = new BufferedLastGood(stored)
    const source = open(paths, bufferedLastGood)
    return { paths, source, bufferedLastGood, load: source.start(), persistence }
  }
  const loaded = loadOwnPaths(flags, log, paths => loadPaths(paths, { flags, clock, log, attempt }))
  const { paths, source, bufferedLastGood, load } = loaded
  const settings = settingsToStartWith(load)
  const { dataDir } = settings
  const persistence = loaded.persistence ?? openPersistence(dataDir, flags, clock, log)
  persistence.setNodeName(settings.nodeName)
  return {
    source,
    settings,
    persistence,
    paths,
    format,
    initial: { load, at, took: clock.monotonic() - startedAt },
    setKnownServices: ids => {
      known = ids
    },
    preview: (history, defaultFlags = {}) =>
      open(
        paths,
        new BufferedLastGood(persistence.lastGood.all()),
        folder => ({ ...readHistory(folder), ...history }),
        withDefaults(flags, defaultFlags),
      ).start(),
    readHistory,
    hasPersistedAgentToken,
    persistLastGood: () => {
      const isDev = flagIsSet(flags, 'dev')
      bufferedLastGood.flushTo(isDev ? persistence.lastGood : withSetupCopies(persistence.lastGood, dataDir, log))
      if (!isDev && flagValue(flags, 'data-dir') === undefined) recordDataDir(configPaths(flags), load, log)
    },
  }
}

function inputOf(paths: readonly string[], flags: ParsedFlags): Omit<SourceInput, 'lastGood'> {
  const format = configFormat(flagValue(flags, 'config-format'))
  return {
    paths,
    deployed: deployedAmong(paths),
    flags,
    hostname: platform.hostName(),
    interfaces: machineInterfaces,
    ...(format !== undefined && { format }),
    ...(flagIsSet(flags, expandEnvFlag.name) && { expandFrom: process.env }),
  }
}

type Stored = ReturnType<LastGoodStore['all']>

interface LoadDeps {
  readonly flags: ParsedFlags
  readonly clock: Clock
  readonly log: Logger
  readonly attempt: (paths: readonly string[], persistence?: Persistence, stored?: Stored) => LoadAttempt
}

/**
 * Loads the files with the last valid versions of each data directory in turn, and skips those whose settings name
 * another one. If the agent cannot start with its own versions, the search ends, since a later directory has older
 * settings.
 */
function loadPaths(paths: readonly string[], { flags, clock, log, attempt }: LoadDeps): LoadAttempt {
  const first = attempt(paths)
  if (flagIsSet(flags, 'dev')) return first
  const findDataDirs = isClean(first.load) ? usedDataDirs : previousDataDirs
  const dataDirs = findDataDirs(configPaths(flags), first.load, flagValue(flags, 'data-dir'))
  for (const dataDir of dataDirs) {
    const persistence = openDataDir(dataDir, clock, log)
    const isOwn = isOwnLastGood(persistence.lastGood.all(), flags, dataDir)
    const loadWith: LoadWith = stored => attempt(paths, persistence, stored)
    const result = isOwn
      ? withOwnVersions(first, persistence, loadWith)
      : withSharedVersions(first, persistence, loadWith, dataDir)
    const { mayStart, settings } = result.load
    if (mayStart && path.resolve(settings?.dataDir ?? '') === path.resolve(dataDir)) return result
    void persistence.discard()
    if (isOwn && !mayStart) return result
  }
  return first
}

const withConsentVariable = (flags: ParsedFlags): ParsedFlags =>
  parseBool(process.env.MUSTER_INSECURE ?? '') === true ? withDefaults(flags, { insecure: 'true' }) : flags

const openPersistence = (dataDir: string, flags: ParsedFlags, clock: Clock, log: Logger): Persistence =>
  dataDir === '' || flagIsSet(flags, 'dev') || flagIsSet(flags, 'dry-run')
    ? noPersistence()
    : openDataDir(dataDir, clock, log)

function settingsToStartWith(load: ConfigLoad): Settings {
  if (!load.mayStart || load.settings === undefined) throw new ConfigRejectedError(load)
  assertRoleSupported(load.settings)
  return load.settings
}

const withDefaults = (flags: ParsedFlags, defaults: Readonly<Record<string, string>>): ParsedFlags => ({
  ...flags,
  values: new Map([...Object.entries(defaults).map(([name, value]) => [name, [value]] as const), ...flags.values]),
})

interface LoadAttempt extends PathsLoad {
  readonly bufferedLastGood: BufferedLastGood
}

type LoadWith = (stored: Stored) => LoadAttempt

/** Loads the files a second time only if they need the persisted contents. */
const withOwnVersions = (first: LoadAttempt, persistence: Persistence, loadWith: LoadWith): LoadAttempt =>
  isClean(first.load) && !lacksSetup(first.bufferedLastGood, persistence.lastGood)
    ? { ...first, persistence }
    : loadWith(persistence.lastGood.all())

/**
 * In the data directory of another configuration, the files must pass as at a first start. Only missing setup files and
 * empty files then get their last valid versions, because the agent would otherwise start without their settings.
 */
function withSharedVersions(
  first: LoadAttempt,
  persistence: Persistence,
  loadWith: LoadWith,
  dataDir: string,
): LoadAttempt {
  // A check in a file may refer to a service that was registered through the API.
  const fresh = isClean(first.load) ? { ...first, persistence } : loadWith([])
  if (!fresh.load.mayStart) return fresh
  const blankFiles = fresh.load.diagnostics.flatMap(({ code, at }) => (isAboutBlankFile(code) ? (at?.file ?? []) : []))
  if (blankFiles.length === 0 && !lacksSetup(fresh.bufferedLastGood, persistence.lastGood)) return fresh
  return loadWith(sharedLastGood(persistence.lastGood.all(), blankFiles, dataDir))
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
 * last valid version).
 */
const isClean = (load: ConfigLoad): boolean =>
  load.settings !== undefined
  && load.diagnostics.every(({ severity, code }) => severity !== 'error' && !isAboutBlankFile(code))

function configFormat(text: string | undefined): ConfigFormat | undefined {
  if (text === undefined || text === 'json' || text === 'hcl') return text
  throw new MusterError('USAGE', `-config-format: "${text}" is not known`, { hint: 'json and hcl are allowed' })
}

/** Buffers last valid versions until the data directory is known and locked. */
class BufferedLastGood implements LastGoodStore {
  #buffered: Map<string, string | undefined> | undefined
  #store: LastGoodStore | undefined

  constructor(persisted: Stored) {
    this.#buffered = new Map(persisted.map(({ path, text }) => [path, text]))
  }

  all(): Stored {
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
  flushTo(store: LastGoodStore): void {
    this.#store = store
    const known = new Map(store.all().map(({ path, text }) => [path, text]))
    for (const path of known.keys()) if (!this.#buffered?.has(path)) store.set(path, undefined)
    for (const [path, text] of this.#buffered ?? []) if (known.get(path) !== text) store.set(path, text)
    this.#buffered = undefined
  }
}
