import type { Agent, ReloadReport } from '../../../src/agent/index.js'
import type { CheckDefinition, LoadedFile, Origin } from '../../../src/config/index.js'
import type { Disk } from './disk.js'
import type { FakeContainer } from './engine.js'
import { byId, byKey, keyOf, markerOf, readCheck, readService, type Check, type Service } from './entries.js'
import { readItems, readSettings, settingKeys, type Item, type SettingValues } from './items.js'
import type { Machine, ProbeEvent } from './machine.js'

interface InFile {
  readonly file: string
}

interface DeclaredCheck extends Check, InFile {
  readonly isInside: boolean
  readonly outputMaxSize: number
}

/** What the loader has made of the files. `checks` includes those inside services. */
export interface Declarations {
  readonly services: ReadonlyMap<string, Service & InFile>
  readonly checks: ReadonlyMap<string, DeclaredCheck>
  /** Includes the settings that a file states. */
  readonly items: readonly (Item & InFile)[]
}

export interface RunningService extends Service {
  /** `file`, `container` or `api`. */
  readonly source: string
  readonly container: string | undefined
}

export interface RunningCheck extends Check {
  readonly source: string
  readonly container: string | undefined
  readonly name: string
  readonly status: string
  readonly hasResult: boolean
  readonly outputMaxSize: number | undefined
  /** What the API shows of its definition. That also depends on whether it was declared inside its service. */
  readonly written: string | undefined
}

/** What an agent shows at one moment, and what has happened since the previous snapshot. */
export interface Snapshot {
  readonly at: number
  /** Whether the agent has completed its first sync. */
  readonly isReady: boolean
  readonly services: ReadonlyMap<string, RunningService>
  readonly checks: ReadonlyMap<string, RunningCheck>
  readonly declared: Declarations
  readonly files: readonly (LoadedFile & { readonly name: string })[]
  /** The files whose removals are delayed. */
  readonly waiting: readonly string[]
  /** By the path of the directory. */
  readonly revisions: ReadonlyMap<string, string>
  readonly settings: SettingValues
  /** Includes the settings that wait for a restart. */
  readonly configured: SettingValues
  readonly areSettingsRejected: boolean
  readonly containers: ReadonlyMap<string, FakeContainer>
  readonly rejectsOverrides: boolean
  readonly probeEvents: readonly ProbeEvent[]
  /** The services that were removed because they were critical for too long. */
  readonly reaped: readonly string[]
  readonly reload?: ReloadReport
  readonly start?: 'restart' | 'reboot'
  readonly request?: Request
}

/** A request that the agent has accepted. */
export type Request =
  | { readonly do: 'register'; readonly service: Service; readonly replaceChecks: boolean }
  | { readonly do: 'register-check'; readonly check: Check }
  | { readonly do: 'deregister' | 'deregister-check' | 'pass-ttl'; readonly id: string }

export function takeSnapshot(agent: Agent, { clock, disk, engine, probeEvents, reaped }: Machine): Snapshot {
  const services = [...agent.services().values()].map(({ definition, origin }) => ({
    ...readService(definition),
    source: origin.source.name,
    container: definition.container,
  }))
  const checks = [...agent.checks().values()].map(({ definition, serviceId, origin, name, status, output }) => ({
    ...(definition === undefined ? markerOf(serviceId) : readCheck(definition)),
    source: origin.source.name,
    container: definition?.container,
    name,
    status,
    hasResult: output !== '',
    outputMaxSize: definition?.outputMaxSize,
    written: definition && JSON.stringify(definition.written),
  }))
  const configured = readSettings(agent.configuredSettings ?? agent.settings)
  return {
    at: clock.monotonic(),
    isReady: agent.readiness().ready,
    services: byId(services),
    checks: byId(checks),
    declared: declarationsOf(agent, disk, configured),
    files: agent.files.map(file => ({ ...file, name: disk.nameOf(file.path) })),
    waiting: agent.lastReload.removalsWait.map(file => disk.nameOf(file)),
    revisions: new Map(agent.revisionFiles.map(({ directory, revision }) => [directory, revision])),
    settings: readSettings(agent.settings),
    configured,
    areSettingsRejected: agent.lastReload.outcome === 'refused',
    containers: engine.inspected,
    rejectsOverrides: agent.settings.rejectApiOverrides,
    probeEvents: probeEvents.splice(0),
    reaped: reaped.splice(0),
  }
}

function declarationsOf(agent: Agent, disk: Disk, configured: SettingValues): Declarations {
  const { declared } = agent
  const services = [...declared.services.values()].map(({ definition, origin }) => ({
    ...readService(definition),
    file: disk.nameOf(origin.file),
  }))
  const declaredCheck = (check: CheckDefinition, { file }: Origin, isInside: boolean): DeclaredCheck => ({
    ...readCheck(check),
    file: disk.nameOf(file),
    isInside,
    outputMaxSize: check.outputMaxSize,
  })
  const standalone = [...declared.checks.values()].map(({ definition, origin }) =>
    declaredCheck(definition, origin, false),
  )
  const inside = [...declared.services.values()].flatMap(({ definition, origin }) =>
    definition.checks.map(check => declaredCheck(check, origin, true)),
  )
  const settings = Object.keys(settingKeys).flatMap(id => {
    const origin = agent.settingOrigin(id)
    return origin === undefined ? [] : { id, value: configured[id] ?? '', origin }
  })
  const items = [...readItems(declared), ...settings].map(({ id, value, origin }) => ({
    id,
    value,
    file: disk.nameOf(origin.file),
  }))
  return { services: byId(services), checks: byId([...inside, ...standalone]), items }
}

export const checksOf = ({ checks }: Snapshot, service: string): readonly RunningCheck[] =>
  [...checks.values()].filter(check => check.service === service)

/** The checks that decide about traffic. */
export const decidingChecksOf = (state: Snapshot, service: string): readonly RunningCheck[] =>
  checksOf(state, service).filter(({ option }) => option !== 'advisory')

/** Finds what runs in place of an entry. */
export const runningAs = (state: Snapshot, entry: Service | Check): RunningService | RunningCheck | undefined =>
  'port' in entry ? state.services.get(entry.id) : byKey(checksOf(state, entry.service)).get(keyOf(entry))

/** Whether a check of this service can run. '' is the node. */
export const hasService = ({ services }: Snapshot, id: string): boolean => id === '' || services.has(id)

/** Whether the agent has just read all files, at its start or on request. */
export const isFullLoad = ({ start, reload }: Snapshot): boolean => start !== undefined || reload?.cause === 'api'
