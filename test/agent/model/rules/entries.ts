// From the declarations, the containers and the requests to the services and checks that must run.
import type { FakeContainer } from '../engine.js'
import { byId, describe, describeWithChecks, serviceOf, type Check, type Service } from '../entries.js'
import { checksOf, hasService, isFullLoad, type Request, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

/** The agent has read a saved file after this long, even without an event. */
const readWithinMs = 5000

/** The last request about an ID. */
interface ApiRecord<Entry> {
  /** Undefined if the entry was removed. */
  readonly entry: Entry | undefined
  readonly at: number
  /** Whether the file that declares the entry was saved after the request. */
  isSaved?: boolean
}

interface CheckRecord extends ApiRecord<Check> {
  readonly service: string
  /** Whether it came with the service's current registration, with an earlier one or a declaration, or on its own. */
  via: 'registration' | 'inherited' | 'check'
  /** While its service is absent: `file`, or the container that had the service. */
  waitsFor?: string | undefined
}

const checksOfContainer = ({ service, health }: FakeContainer): readonly Check[] => [
  ...serviceOf(service).checks,
  ...(health ? [{ id: `container:${service.id}`, service: service.id, probe: 'container', reaps: false }] : []),
]

/** Where the documentation allows two outcomes, these rules adopt the one that the agent shows. */
export class EntryRules {
  readonly services = new Map<string, ApiRecord<Service>>()
  readonly checks = new Map<string, CheckRecord>()
  /** The containers whose declarations count, by service ID. */
  containers = new Map<string, FakeContainer>()
  readonly #savedAt = new Map<string, number>()

  saved(file: string, at: number, { declared }: Snapshot): void {
    this.#savedAt.set(file, at)
    for (const [id, record] of [...this.services, ...this.checks])
      if ((declared.services.get(id) ?? declared.checks.get(id))?.file === file) record.isSaved = true
  }

  /** @param reapable the services that have been critical for long enough to be removed */
  verify(before: Snapshot, now: Snapshot, reapable: readonly string[]): void {
    if (now.request !== undefined) this.#record(now.request, before, now)
    else if (now.reload === undefined && now.start === undefined && now.containers === before.containers)
      for (const id of reapable) if (!now.services.has(id)) this.#record({ do: 'deregister', id }, before, now)
    const previous = this.containers
    this.#chooseContainers(now)
    this.#updateServices(before, now, previous)
    this.#updateChecks(before, now, previous)
    const containers = [...this.containers.values()]
    const services = [...containers.map(({ service }) => serviceOf(service)), ...now.declared.services.values()]
    compare('services', withRecords(services, this.services), now.services)
    const runs = ({ service }: Pick<Check, 'service'>): boolean => hasService(now, service)
    const checks = [...containers.flatMap(checksOfContainer), ...now.declared.checks.values()].filter(runs)
    compare('checks', withRecords(checks, this.checks).filter(runs), now.checks)
  }

  #record(request: Request, before: Snapshot, now: Snapshot): void {
    const { at } = now
    const putCheck = (id: string, service: string, entry?: Check, via: CheckRecord['via'] = 'check'): void => {
      if (!isProtected(before, id, entry)) this.checks.set(id, { entry, service, via, at })
    }
    if (request.do === 'register') {
      const { id, checks } = request.service
      if (isProtected(before, id, request.service)) this.services.delete(id)
      else this.services.set(id, { entry: request.service, at })
      for (const record of this.checks.values())
        if (record.service === id && record.via === 'registration') record.via = 'inherited'
      for (const check of request.replaceChecks ? checksOf(before, id) : [])
        if (check.probe !== 'maintenance' && !byId(checks).has(check.id)) putCheck(check.id, id)
      for (const check of checks) putCheck(check.id, id, check, 'registration')
      // A check that did not run at that moment may count as replaced, or may return with the service.
      if (request.replaceChecks && !before.services.has(id) && !before.rejectsOverrides)
        for (const check of this.#declaredChecks(now).values())
          if (check.service === id && !now.checks.has(check.id)) putCheck(check.id, id)
    } else if (request.do === 'register-check') putCheck(request.check.id, request.check.service, request.check)
    else if (request.do === 'deregister-check') putCheck(request.id, before.checks.get(request.id)?.service ?? '')
    else if (request.do === 'deregister') {
      if (now.request !== undefined) isProtected(before, request.id, undefined)
      this.services.set(request.id, { entry: undefined, at })
      for (const [id, { service }] of this.checks) if (service === request.id) this.checks.delete(id)
    }
  }

  #declaredChecks({ declared }: Snapshot): ReadonlyMap<string, Check> {
    return byId([...[...this.containers.values()].flatMap(checksOfContainer), ...declared.checks.values()])
  }

  /** A container yields to files, to older containers, and to a client that had one of its IDs first. */
  #chooseContainers(now: Snapshot): void {
    const previous = this.containers
    this.containers = new Map()
    for (const container of [...now.containers.values()].sort((a, b) => (a.started ?? 0) - (b.started ?? 0))) {
      const { id } = container.service
      if (now.declared.services.has(id) || this.containers.has(id)) continue
      const isRegistered = this.services.get(id)?.entry !== undefined
      if (isRegistered && !previous.has(id)) continue
      const taken = this.#declaredChecks(now)
      const isContested =
        (isRegistered && (now.start !== undefined || previous.get(id)?.id !== container.id))
        || checksOfContainer(container).some(check => taken.has(check.id) || this.checks.get(check.id)?.entry)
      const isOverridden = this.services.has(id) && previous.get(id) === container && now.reload === undefined
      if (!isContested || isOverridden || now.services.get(id)?.container === container.id)
        this.containers.set(id, container)
    }
  }

  /** Whether a file's declaration replaces what the API did to this ID. */
  #fileWins(list: 'services' | 'checks', id: string, at: number, before: Snapshot, now: Snapshot): boolean {
    const [old, declared] = [before.declared[list].get(id), now.declared[list].get(id)]
    if (declared === undefined) return false
    if (isFullLoad(now) || now.rejectsOverrides > before.rejectsOverrides) return true
    if (describeWithChecks(old) !== describeWithChecks(declared)) return true
    const mayBeRead = old?.file !== declared.file || (this.#savedAt.get(declared.file) ?? 0) > at - readWithinMs
    return now.reload !== undefined && mayBeRead && now[list].get(id)?.source === 'file'
  }

  #containerWins(service: string, now: Snapshot, previous: EntryRules['containers']): boolean {
    const container = this.containers.get(service)
    return container !== undefined && (now.reload !== undefined || container !== previous.get(service))
  }

  #updateServices(before: Snapshot, now: Snapshot, previous: EntryRules['containers']): void {
    for (const [id, { entry, at }] of this.services) {
      if (this.#fileWins('services', id, at, before, now) || this.#containerWins(id, now, previous)) {
        this.services.delete(id)
        for (const [checkId, { service, via }] of this.checks)
          if (service === id && (via === 'registration' || (via === 'inherited' && !isFromApi(now, checkId))))
            this.checks.delete(checkId)
      } else if (!now.declared.services.has(id) && !this.containers.has(id)) {
        const container = previous.get(id)
        const inside = (container ? serviceOf(container.service) : before.declared.services.get(id))?.checks ?? []
        if (entry === undefined) this.services.delete(id)
        else
          for (const check of inside)
            if (!this.checks.has(check.id))
              this.checks.set(check.id, { entry: check, service: id, via: 'inherited', at })
      }
    }
  }

  #updateChecks(before: Snapshot, now: Snapshot, previous: EntryRules['containers']): void {
    const declared = this.#declaredChecks(now)
    for (const [id, record] of this.checks) {
      const owner = declared.get(id)?.service
      const isOver =
        owner === undefined
          ? record.entry === undefined
          : !hasService(now, owner)
            ? !isFromApi(now, id)
            : now.declared.checks.has(id)
              ? this.#fileWins('checks', id, record.at, before, now)
              : this.#containerWins(owner, now, previous)
      if (isOver || !followsService(id, record, before, now)) this.checks.delete(id)
    }
  }
}

const isFromApi = ({ checks }: Snapshot, id: string): boolean => checks.get(id)?.source === 'api'

/** Whether the API's check or maintenance marker still applies, after its service has left, returned or moved. */
function followsService(id: string, record: CheckRecord, before: Snapshot, now: Snapshot): boolean {
  const [was, is] = [before, now].map(({ services }) => {
    const service = services.get(record.service)
    return service?.container ?? service?.source
  })
  const waitedFor = record.waitsFor
  record.waitsFor = is === undefined ? (was ?? waitedFor) : undefined
  if (is === undefined || record.entry === undefined) return true
  const isRequired =
    waitedFor === undefined
      ? was === is || now.start === undefined
      : waitedFor === is && (is === 'file' || record.entry.probe === 'maintenance')
  return isRequired || isFromApi(now, id)
}

/** Whether `reject_api_overrides` leaves an entry with its file. An accepted request must then equal the file. */
function isProtected({ rejectsOverrides, declared, checks }: Snapshot, id: string, entry?: Service | Check): boolean {
  const inFile = declared.services.get(id) ?? declared.checks.get(id)
  if (!rejectsOverrides || inFile === undefined || checks.get(id)?.source === 'api') return false
  if (describe(inFile) !== describe(entry))
    violated('rejections', `a client may replace ${describe(inFile)} with ${describe(entry)}`)
  return true
}

const withRecords = <Entry extends Service | Check>(
  declared: readonly Entry[],
  records: ReadonlyMap<string, ApiRecord<Entry>>,
): readonly Entry[] => [
  ...declared.filter(({ id }) => !records.has(id)),
  ...[...records.values()].map(({ entry }) => entry).filter(entry => entry !== undefined),
]

function compare(
  rule: string,
  entries: readonly (Service | Check)[],
  running: ReadonlyMap<string, Service | Check>,
): void {
  const expected = byId(entries)
  for (const id of new Set([...expected.keys(), ...running.keys()]))
    if (describe(expected.get(id)) !== describe(running.get(id)))
      violated(rule, `expected ${describe(expected.get(id))}, but the agent runs ${describe(running.get(id))}`)
}
