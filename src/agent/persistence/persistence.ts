import { join } from 'node:path'
import type { Clock } from '../../lib/async/clock.js'
import { legacyRegistrations } from './registration-files.js'
import type { CheckDefinition, LastGoodStore, ServiceDefinition } from '../../config/index.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { EntryLog } from './entry-log.js'
import { Journal } from './journal.js'
import {
  parsePersistedCheck,
  parsePersistedService,
  parsePersistedStatus,
  type CheckOwner,
  type PersistedCheck,
  type PersistedService,
  type PersistedStatus,
} from './persisted-format.js'
import { mapValues } from '../../lib/data/map-values.js'

/** State loaded from the data directory at startup. */
export interface Restored {
  readonly services: readonly ServiceDefinition[]
  readonly checks: readonly PersistedCheck[]
  readonly statuses: ReadonlyMap<string, PersistedStatus>
}

/** The files in `config/` of the data directory. */
const storeFiles = {
  /** The last valid version of each config file. */
  lastGood: 'last-good',
  /** The last valid version of the sources of templates. */
  templateSources: 'last-good-templates',
  /** What the token of each template could read. */
  templateBaselines: 'template-baselines',
  /** The revision that runs from each config directory. */
  revisions: 'revisions',
  /** Which checks are suspect. */
  suspects: 'suspects',
  /** The instances that were in DNS before a deployment. */
  served: 'served',
  /** The files in which a server has declared keys, queries and nodes. */
  declaringFiles: 'declaring-files',
}

/**
 * Agent state that survives a restart. Promises resolve when the entry is durable and can be acknowledged to a client.
 * They reject if the write fails, and the write is then retried. Check statuses and config file contents are batched
 * and written within a second.
 */
export interface Persistence extends Readonly<Record<keyof typeof storeFiles, LastGoodStore>> {
  restore(): Restored
  /** Sets the node name that is stored with later registrations, to tell them from those of a clone's original. */
  setNodeName(name: string): void
  /** Moves the registrations that were not made under this node name to a file. Resolves with their number. */
  moveInheritedTo(file: string): Promise<number>
  putService(definition: ServiceDefinition): Promise<void>
  deleteService(id: string): Promise<void>
  putCheck(
    definition: CheckDefinition,
    details?: CheckOwner & { readonly InheritedFrom?: string | undefined },
  ): Promise<void>
  /**
   * Persists a maintenance marker. `serviceId` is '' for the node. `since` is the start time in Unix milliseconds, if
   * known.
   */
  putMarker(
    markerId: string,
    serviceId: string,
    reason: string,
    since: number | undefined,
    details?: CheckOwner & { readonly Warnings?: readonly string[] },
  ): Promise<void>
  deleteCheck(id: string): Promise<void>
  /** Resolves when all services, checks and maintenance markers are on disk. */
  flush(): Promise<void>
  /** Undefined deletes the status. */
  setStatus(checkId: string, status: PersistedStatus | undefined): void
  /** Resolves when the statuses that were set so far are written, or the write has failed. */
  flushStatuses(): Promise<void>
  /** Returns the number of services, checks and maintenance markers whose write failed. */
  unsaved(): number
  /** Returns the path of the copy of a damaged journal of registrations, until the operator deletes that copy. */
  damagedJournal(): string | undefined
  /** Makes that copy, and rewrites the journal. Call it once the data directory is locked. */
  repairJournal(): void
  close(): Promise<void>
  /** Closes without further writes. Used after a failed start, since the directory may belong to another agent. */
  discard(): Promise<void>
}

/**
 * Opens the agent's state in `dataDir`: `registered/journal` for API registrations, `checks/state/journal` for check
 * states, and the {@link storeFiles}.
 */
export function openPersistence(dataDir: string, clock: Clock, log: Logger): Persistence {
  const registered = new EntryLog(join(dataDir, 'registered', 'journal'), clock, log)
  const statuses = new Journal(join(dataDir, 'checks', 'state', 'journal'), clock, log)
  const journals = mapValues(storeFiles, name => new Journal(join(dataDir, 'config', name), clock, log))
  const files = [registered, statuses, ...Object.values(journals)]
  importLegacyRegistrations(registered, dataDir, log)
  const stored = registered.entries()
  const found = {
    services: parseEntries(stored, servicePrefix, parsePersistedService, log),
    checks: parseEntries(stored, checkPrefix, parsePersistedCheck, log),
  }
  let Node = ''
  const put = (key: string, entry: PersistedService | PersistedCheck): Promise<void> =>
    registered.put(key, { Node, ...entry })
  return {
    ...mapValues(journals, journalStore),
    restore: () => ({ ...found, statuses: parseStatuses(statuses) }),
    setNodeName: name => (Node = name),
    moveInheritedTo: file => moveInherited(registered, Node, file),
    putService: Service => put(servicePrefix + Service.id, { Source: 'remote', Service }),
    deleteService: id => registered.delete(servicePrefix + id),
    putCheck: (Check, details) => put(checkPrefix + Check.id, { Source: 'remote', Check, ...details }),
    putMarker: (markerId, ServiceID, Reason, Since, details) =>
      put(checkPrefix + markerId, {
        Source: 'maintenance',
        ServiceID,
        Reason,
        ...(Since !== undefined && { Since }),
        ...details,
      }),
    deleteCheck: id => registered.delete(checkPrefix + id),
    flush: () => registered.flush(),
    setStatus: (checkId, status) => {
      statuses.set(checkId, status)
    },
    flushStatuses: () => statuses.flush(),
    unsaved: () => registered.unsaved,
    damagedJournal: () => registered.damagedCopy,
    repairJournal: () => {
      registered.repair()
    },
    close: async () => {
      await Promise.all(files.map(file => file.close()))
    },
    discard: async () => {
      await Promise.all(files.map(file => file.discard()))
    },
  }
}

function importLegacyRegistrations(registered: EntryLog, dataDir: string, log: Logger): void {
  const legacy = legacyRegistrations(dataDir, log)
  const migrated = [
    ...legacy.services.map(Service => [servicePrefix + Service.id, { Source: 'remote', Service }] as const),
    ...legacy.checks.map(([id, check]) => [checkPrefix + id, check] as const),
  ]
  if (migrated.length > 0) registered.importEntries(migrated, legacy.remove)
}

const parseStatuses = (journal: Journal): Restored['statuses'] =>
  new Map(
    journal.entries().flatMap(([id, value]) => {
      const status = parsePersistedStatus(value)
      return status === undefined ? [] : [[id, status] as const]
    }),
  )

async function moveInherited(registered: EntryLog, nodeName: string, file: string): Promise<number> {
  const inherited = registered.entries().filter(([, entry]) => fieldsOf(entry).Node !== nodeName)
  if (inherited.length > 0) replaceFileSync(file, `${JSON.stringify(Object.fromEntries(inherited), undefined, 2)}\n`)
  await Promise.all([...inherited.map(([key]) => registered.delete(key)), registered.flush()])
  return inherited.length
}

const journalStore = (journal: Journal): LastGoodStore => ({
  all: () => journal.entries().flatMap(([path, text]) => (typeof text === 'string' ? [{ path, text }] : [])),
  set: (path, text) => {
    journal.set(path, text)
  },
})

function inMemoryStore(): LastGoodStore {
  const texts = new Map<string, string>()
  return {
    all: () => [...texts].map(([path, text]) => ({ path, text })),
    set: (path, text) => {
      if (text === undefined) texts.delete(path)
      else texts.set(path, text)
    },
  }
}

const servicePrefix = 'service '
const checkPrefix = 'check '

/** Parses the entries of one kind. Those that this version cannot parse are logged and left on disk. */
function parseEntries<Entry>(
  stored: readonly (readonly [string, unknown])[],
  prefix: string,
  parse: (value: unknown) => Entry | undefined,
  log: Logger,
): readonly Entry[] {
  const ofKind = stored.filter(([key]) => key.startsWith(prefix))
  const entries = ofKind.flatMap(([, value]) => parse(value) ?? [])
  if (entries.length < ofKind.length)
    log.warn('skipped persisted entries in an unsupported format', { entries: ofKind.length - entries.length })
  return entries
}

/**
 * Persistence for an agent without a data directory (`-dev`). Writes nothing, and holds the last valid file contents in
 * memory.
 */
export function noPersistence(): Persistence {
  const done = (): Promise<void> => Promise.resolve()
  return {
    ...mapValues(storeFiles, inMemoryStore),
    restore: () => ({ services: [], checks: [], statuses: new Map() }),
    setNodeName: () => undefined,
    moveInheritedTo: () => Promise.resolve(0),
    putService: done,
    deleteService: done,
    putCheck: done,
    putMarker: done,
    deleteCheck: done,
    flush: done,
    setStatus: () => undefined,
    flushStatuses: done,
    unsaved: () => 0,
    damagedJournal: () => undefined,
    repairJournal: () => undefined,
    close: done,
    discard: done,
  }
}
