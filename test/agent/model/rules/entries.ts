// From the declarations, the containers and the requests to the services and checks that must run.
import type { FakeContainer } from '../engine.js'
import {
  byKey,
  describe,
  describeWithChecks,
  isEqual,
  keyOf,
  ownIdOf,
  serviceOf,
  type Check,
  type Service,
} from '../entries.js'
import { checksOf, hasService, isFullLoad, runningAs, type Request, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

/** The agent has read a saved file after this long, even without an event. */
const readWithinMs = 5000

/** The last request about an entry. */
interface ApiRecord<Entry> {
  readonly entry: Entry
  readonly isRemoved?: boolean
  readonly at: number
  /** Whether the file that declares the entry was saved after the request. */
  isSaved?: boolean
}

interface CheckRecord extends ApiRecord<Check> {
  /** What it came with, unless it was registered on its own. */
  via?: 'registration' | 'earlier-registration' | 'declaration'
  /** A declared check runs in its place for now. */
  isShadowed?: boolean
  /** While its service is absent: `file`, or the container that had the service. */
  waitsFor?: string | undefined
}

const checksOfContainer = ({ service, health }: FakeContainer): readonly Check[] => [
  ...serviceOf(service).checks,
  ...(health ? [{ id: `container:${service.id}`, service: service.id, probe: 'container', reaps: false }] : []),
]

/** Where the documentation allows two outcomes, these rules adopt the one that the agent shows. */
export class EntryRules {
  /** Both by {@link keyOf}. */
  readonly services = new Map<string, ApiRecord<Service>>()
  readonly checks = new Map<string, CheckRecord>()
  /** The containers whose declarations count, by service ID. */
  containers = new Map<string, FakeContainer>()
  #previousContainers = this.containers
  readonly #savedAt = new Map<string, number>()

  saved(file: string, at: number, now: Snapshot): void {
    this.#savedAt.set(file, at)
    for (const record of [...this.services.values(), ...this.checks.values()])
      if (inFiles(now, record.entry)?.file === file) record.isSaved = true
  }

  verify(before: Snapshot, now: Snapshot): void {
    if (now.request !== undefined) this.#record(now.request, before, now)
    for (const id of now.reaped) this.#removeService(id, before, now)
    this.#chooseContainers(now)
    this.#updateServices(before, now)
    this.#updateChecks(before, now)
    const ofContainers = [...this.containers.values()].map(({ service }) => serviceOf(service))
    const services = [...ofContainers, ...now.declared.services.values()]
    compare('services', withRecords(services, [...this.services.values()]), now.services)
    const records = [...this.checks.values()].filter(({ isShadowed }) => isShadowed !== true)
    // Only a check of the node may give way to another check with its ID.
    const givesWay = (check: Check): boolean =>
      check.service === '' && !runningAs(now, check) && isFromApi(now, now.checks.get(check.id) ?? check)
    const checks = withRecords(this.#declaredChecks(now), records).filter(({ service }) => hasService(now, service))
    compare(
      'checks',
      checks.filter(check => !givesWay(check)),
      now.checks,
    )
  }

  #record(request: Request, before: Snapshot, now: Snapshot): void {
    const { at } = now
    if (request.do === 'register') {
      const entry = request.service
      if (isProtected(before, { entry, at })) this.services.delete(entry.id)
      else this.services.set(entry.id, { entry, at })
      for (const record of this.#checksOf(entry.id))
        if (record.via === 'registration') record.via = 'earlier-registration'
      for (const check of request.replaceChecks ? checksOf(before, entry.id) : [])
        if (check.probe !== 'maintenance' && !byKey(entry.checks).has(keyOf(check)))
          this.#recordCheck(before, { entry: check, isRemoved: true, at })
      for (const check of entry.checks) this.#recordCheck(before, { entry: check, via: 'registration', at })
    } else if (request.do === 'register-check') {
      const isListed = byKey(this.services.get(request.check.service)?.entry.checks ?? []).has(keyOf(request.check))
      this.#recordCheck(before, { entry: request.check, at, ...(isListed && { via: 'earlier-registration' }) })
    } else if (request.do === 'deregister') this.#removeService(request.id, before, now)
    else if (request.do === 'deregister-check') {
      const entry = before.checks.get(request.id)
      if (entry !== undefined) this.#recordCheck(before, { entry, isRemoved: true, at })
    }
  }

  #recordCheck(before: Snapshot, record: CheckRecord): void {
    const equalsFile = isProtected(before, record)
    if (equalsFile && (record.via !== 'registration' || before.declared.services.has(record.entry.service))) return
    // As in Consul, a client moves its check by registering the same ID for another service.
    for (const [key, other] of record.isRemoved === true ? [] : this.checks)
      if (other.isRemoved !== true && other.via !== 'declaration' && other.entry.id === record.entry.id)
        this.checks.delete(key)
    this.checks.set(keyOf(record.entry), record)
  }

  #removeService(id: string, before: Snapshot, { at, request }: Snapshot): void {
    const entry = before.services.get(id)
    if (entry === undefined) return
    const record = { entry, isRemoved: true, at }
    if (request !== undefined) isProtected(before, record)
    this.services.set(id, record)
    const staysDrained = request === undefined && (before.declared.services.has(id) || this.containers.has(id))
    for (const { entry: check } of this.#checksOf(id))
      if (!staysDrained || check.probe !== 'maintenance') this.checks.delete(keyOf(check))
  }

  #checksOf(service: string): readonly CheckRecord[] {
    return [...this.checks.values()].filter(({ entry }) => entry.service === service)
  }

  #declaredChecks({ declared }: Snapshot): readonly Check[] {
    return [...[...this.containers.values()].flatMap(checksOfContainer), ...declared.checks.values()]
  }

  /** A container yields to files, to older containers, and to a client that had one of its IDs first. */
  #chooseContainers(now: Snapshot): void {
    const previous = (this.#previousContainers = this.containers)
    this.containers = new Map()
    const registered = withRecords<Check>(
      [...now.checks.values()].filter(({ source }) => source === 'api'),
      [...this.checks.values()],
    )
    for (const container of [...now.containers.values()].sort((a, b) => (a.started ?? 0) - (b.started ?? 0))) {
      const { id } = container.service
      const collidesWith = (checks: readonly Check[]): boolean =>
        checksOfContainer(container).some(check => checks.some(other => other.id === check.id))
      const record = this.services.get(id)
      const isRegistered = record !== undefined && record.isRemoved !== true
      if (now.declared.services.has(id) || this.containers.has(id) || collidesWith(this.#declaredChecks(now))) continue
      // A container takes back a service that still has the checks of a container.
      const hasInherited = this.#checksOf(id).some(({ via }) => via === 'declaration')
      if (isRegistered && !previous.has(id) && !hasInherited) continue
      const isNew = now.start !== undefined || previous.get(id)?.id !== container.id
      const mayYield = isNew && (isRegistered || collidesWith(registered))
      if (!mayYield || now.services.get(id)?.container === container.id) this.containers.set(id, container)
    }
  }

  /** Whether a declaration replaces what the API did to an entry. */
  #isOver({ entry, at }: ApiRecord<Service | Check>, before: Snapshot, now: Snapshot): boolean {
    const old = inFiles(before, entry)
    const declared = inFiles(now, entry)
    if (declared === undefined) {
      const id = 'port' in entry ? entry.id : entry.service
      if (old !== undefined || this.containers.get(id) !== this.#previousContainers.get(id)) return true
      // A reload has the containers inspected again, and so may an event of another container with the same name.
      return (
        (now.reload !== undefined || now.containers !== before.containers)
        && runningAs(now, entry)?.source === 'container'
      )
    }
    if (isFullLoad(now) || now.rejectsOverrides > before.rejectsOverrides) return true
    if (describeWithChecks(old) !== describeWithChecks(declared)) return true
    const wasRejected = before.files.some(({ name, state }) => name === declared.file && state !== 'applied')
    const mayBeRead =
      wasRejected || old?.file !== declared.file || (this.#savedAt.get(declared.file) ?? 0) > at - readWithinMs
    return (
      now.reload !== undefined
      && (mayBeRead || hasNewOutputLimit(before, now))
      && runningAs(now, entry)?.source === 'file'
    )
  }

  #updateServices(before: Snapshot, now: Snapshot): void {
    for (const [id, record] of this.services) {
      if (!now.declared.services.has(id) && !this.containers.has(id)) {
        if (record.isRemoved === true) this.services.delete(id)
        else this.#inheritChecks(record, before, now)
      } else if (this.#isOver(record, before, now)) {
        this.services.delete(id)
        for (const { entry, via } of this.#checksOf(id))
          if (via === 'registration' || (via !== undefined && !isFromApi(now, entry))) this.checks.delete(keyOf(entry))
      }
    }
  }

  /** A registration retains the checks that go together with the declaration of its service. */
  #inheritChecks({ entry: { id, port }, at }: ApiRecord<Service>, before: Snapshot, now: Snapshot): void {
    if (!before.declared.services.has(id) && this.#previousContainers.get(id)?.service.port !== port) return
    // A declaration may have replaced a check for good, unless the current registration lists that check.
    const hasRecord = (check: Check): boolean => {
      const record = this.checks.get(keyOf(check))
      if (record?.isShadowed !== true || record.via === 'registration') return record !== undefined
      return describe(runningAs(now, check)) === describe(record.entry)
    }
    // The request that restores a deregistered service may also make a file valid that no longer declares it.
    const declared = before.services.has(id)
      ? checksOf(before, id).filter(({ source }) => source !== 'api')
      : [...before.declared.checks.values()].filter(({ service }) => service === id)
    for (const check of declared)
      if (!inFiles(now, check) && !hasRecord(check))
        this.checks.set(keyOf(check), { entry: inherited(check), via: 'declaration', at })
  }

  #updateChecks(before: Snapshot, now: Snapshot): void {
    const declared = byKey(this.#declaredChecks(now))
    for (const [key, record] of this.checks) {
      const { entry, via, isRemoved = false, isShadowed = false } = record
      const isReplaced = declared.has(key) && (isShadowed || this.#isOver(record, before, now))
      const hasLostId = entry.service === '' && [...declared.values()].some(({ id }) => id === entry.id)
      const mayEnd = !isRemoved && !isReplaced && (hasLostId || (isShadowed && via !== 'registration'))
      record.isShadowed = isReplaced
      const hasEnded = isReplaced ? isRemoved || !this.services.has(entry.service) : isRemoved && !declared.has(key)
      if (hasEnded || ((mayLeaveService(record, before, now) || mayEnd) && !isFromApi(now, entry)))
        this.checks.delete(key)
    }
  }
}

/** A TTL check that is critical takes the place of a container's own health check. */
const inherited = (check: Check): Check => ({
  ...check,
  id: ownIdOf(check),
  probe: check.probe === 'container' ? 'ttl' : check.probe,
})

/** A change of `check_output_max_size` edits the checks in all files. */
const hasNewOutputLimit = (before: Snapshot, now: Snapshot): boolean =>
  [...now.declared.checks.values()].some(
    ({ id, outputMaxSize }) => (before.declared.checks.get(id)?.outputMaxSize ?? outputMaxSize) !== outputMaxSize,
  )

const isFromApi = (state: Snapshot, check: Check): boolean => runningAs(state, check)?.source === 'api'

function inFiles({ declared }: Snapshot, entry: Service | Check) {
  const found = declared.services.get(entry.id) ?? declared.checks.get(ownIdOf(entry))
  return found && keyOf(found) === keyOf(entry) ? found : undefined
}

/** A client's check or maintenance marker may end only if its service returns from another source than it left. */
function mayLeaveService(record: CheckRecord, before: Snapshot, now: Snapshot): boolean {
  const [was, is] = [before, now].map(({ services }) => {
    const service = services.get(record.entry.service)
    return service?.container ?? service?.source
  })
  const waitedFor = record.waitsFor
  record.waitsFor = is === undefined ? (was ?? waitedFor) : undefined
  if (is === undefined || record.isRemoved === true) return false
  return waitedFor === undefined ? was !== is && now.start !== undefined && was !== 'api' : waitedFor !== is
}

/** Whether `reject_api_overrides` leaves an entry with its file. An accepted request must then equal the file. */
function isProtected(before: Snapshot, { entry, isRemoved }: ApiRecord<Service | Check>): boolean {
  const declared = inFiles(before, entry)
  if (!before.rejectsOverrides || declared === undefined) return false
  if (isRemoved === true || !isEqual(declared, entry))
    violated('not-rejected', `a client has overridden ${describe(declared)}`)
  return true
}

const withRecords = <Entry extends Service | Check>(
  declared: readonly Entry[],
  records: readonly ApiRecord<Entry>[],
): readonly Entry[] => [
  ...declared.filter(one => !records.some(({ entry }) => keyOf(entry) === keyOf(one))),
  ...records.filter(({ isRemoved }) => isRemoved !== true).map(({ entry }) => entry),
]

function compare(
  rule: string,
  entries: readonly (Service | Check)[],
  actual: ReadonlyMap<string, Service | Check>,
): void {
  const expected = byKey(entries)
  const running = byKey(actual.values())
  if (running.size < actual.size) violated(rule, `a check runs twice among ${[...actual.keys()].join(', ')}`)
  for (const key of new Set([...expected.keys(), ...running.keys()]))
    if (describe(expected.get(key)) !== describe(running.get(key)))
      violated(rule, `expected ${describe(expected.get(key))}, but the agent runs ${describe(running.get(key))}`)
}
