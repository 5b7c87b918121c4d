import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { CountedMap, type CountedReads } from '../lib/data/counted-map.js'
import type { CheckStatus } from '../model/catalog/health.js'
import { sameData } from '../lib/data/plain-data.js'
import type { CheckDefinition, ServiceDefinition } from '../config/index.js'
import { isAdvisory, isRetained, type LocalCheck, type LocalReads, type LocalService } from './api.js'
import type { EntryOrigin } from './sources/source.js'
import { maintenanceCheckId, maintenanceMarker } from './checks/maintenance.js'
import { ServiceWaits } from './service-waits.js'
import { changedEntry, entryOf, remainingTagStatuses, type ServiceEntry } from './service-entry.js'
import type { Cause } from '../model/changes.js'

/** A change to the local state. `output` means that only a check's output changed. */
export interface LocalChange {
  readonly kind: 'service' | 'check'
  readonly id: string
  readonly op: 'put' | 'status' | 'output' | 'gone'
  /** The previous status, if it changed. */
  readonly old?: CheckStatus
  /** For a removed entry: the token that it or its service was registered with, if any. */
  readonly token?: string
}

/**
 * The initial status and output of a restored check. `reported`: they came from a run or TTL update. `since`: time of
 * the last status change in Unix milliseconds, if known. `old`: the status at shutdown, if it changed while the agent
 * was down.
 */
export interface RestoredStatus {
  readonly status: CheckStatus
  readonly output: string
  readonly reported: boolean
  readonly since?: number | undefined
  readonly old?: CheckStatus
}

const noIds: ReadonlySet<string> = new Set()

/**
 * This node's services and checks, in memory. Persistence and the catalog sync subscribe to its changes. Subscribers
 * are notified only of actual changes, so not when the same definition is registered twice.
 */
export class LocalState implements LocalReads {
  readonly #services = new CountedMap<string, ServiceEntry>()
  readonly #checks = new CountedMap<string, LocalCheck>()
  readonly #checkIds = new Map<string, Set<string>>()
  readonly #reportableIds = new Set<string>()
  readonly #reported = new Set<string>()
  /** The checks that have had no result since they were edited. */
  readonly #edited = new Set<string>()
  /** Copy-on-write, so that listeners can be added or removed during a notification. */
  #listeners: readonly ((change: LocalChange) => void)[] = []
  readonly #waits = new ServiceWaits()
  readonly #now: () => number
  #discardOutput: boolean
  #cause: Cause | undefined

  /** `now` returns Unix milliseconds. */
  constructor(options: { readonly discardOutput: boolean; readonly now: () => number }) {
    this.#discardOutput = options.discardOutput
    this.#now = options.now
  }

  services(): CountedReads<string, LocalService> {
    return this.#services
  }
  checks(): CountedReads<string, LocalCheck> {
    return this.#checks
  }

  checksOfService(serviceId: string): readonly LocalCheck[] {
    return [...this.checkIdsOf(serviceId)].flatMap(id => this.#checks.get(id) ?? [])
  }

  checkIdsOf(serviceId: string): ReadonlySet<string> {
    return this.#checkIds.get(serviceId) ?? noIds
  }

  /** The advisory and retained checks, which can be problems. The list of problems is built every few seconds. */
  reportableChecks(): readonly LocalCheck[] {
    return [...this.#reportableIds].flatMap(id => this.#checks.get(id) ?? [])
  }

  async waitForService(id: string, hash: string, ms: number, signal?: AbortSignalLike): Promise<boolean> {
    const deadline = performance.now() + ms
    while (this.#services.get(id)?.contentHash === hash) {
      if (!(await this.#waits.wait(id, deadline - performance.now(), signal))) return false
    }
    return true
  }

  /** Calls `listener` after each change, in order, before the write returns. */
  subscribe(listener: (change: LocalChange) => void): { close(): void } {
    this.#listeners = [...this.#listeners, listener]
    return {
      close: () => {
        this.#listeners = this.#listeners.filter(other => other !== listener)
      },
    }
  }

  /** The cause of the change that subscribers are being notified of. The result of a check has none. */
  get cause(): Cause | undefined {
    return this.#cause
  }

  /** Attributes the changes that `change` makes synchronously to a cause. */
  because<Result>(cause: Cause, change: () => Result): Result {
    const outer = this.#cause
    this.#cause = cause
    try {
      return change()
    } finally {
      this.#cause = outer
    }
  }

  /** Whether a check has had a result or TTL update. Until then it has its declared status. */
  hasReported(checkId: string): boolean {
    return this.#reported.has(checkId)
  }

  /** Returns the definition as registered. Its tags in `services()` may also come from the catalog or checks. */
  registered(serviceId: string): ServiceDefinition | undefined {
    return this.#services.get(serviceId)?.registered
  }

  /** Adds or updates a service, without the checks in its definition. */
  putService(definition: ServiceDefinition, origin: EntryOrigin): void {
    const before = this.#services.get(definition.id)
    if (before !== undefined && sameData(before.registered, definition)) {
      const effective = before.definition === before.registered ? definition : before.definition
      this.#services.set(definition.id, changedEntry(before, { origin, registered: definition, definition: effective }))
      return
    }
    const entry = entryOf(definition, origin, before && remainingTagStatuses(before, definition))
    this.#services.set(definition.id, entry)
    this.#notify({ kind: 'service', id: definition.id, op: 'put' })
    // As in Consul, a check from the API retains the tags that its service had when the check was registered.
    this.#updateChecksOf(entry, check => check.origin.source.isDeclarative || check.serviceName !== definition.name)
  }

  /** Removes a service and its checks. */
  removeService(id: string): void {
    const service = this.#services.get(id)
    if (service === undefined) return
    for (const checkId of [...this.checkIdsOf(id)]) this.removeCheck(checkId)
    this.#services.delete(id)
    this.#notify({ kind: 'service', id, op: 'gone', ...tokenOf(service.definition) })
  }

  /**
   * Adds a check with the `restored` or its declared status, or updates a check, which retains its status. Returns the
   * check if its definition is new or changed.
   */
  putCheck(definition: CheckDefinition, origin: EntryOrigin, restored?: RestoredStatus): LocalCheck | undefined {
    const before = this.#checks.get(definition.id)
    const service = this.#services.get(definition.serviceId)?.definition
    if (restored?.reported === true) this.#reported.add(definition.id)
    const known = before ?? restored
    const since = known === undefined ? this.#now() : known.since
    const check: LocalCheck = {
      id: definition.id,
      name: definition.name,
      status: known?.status ?? definition.status,
      notes: definition.notes,
      output: this.#discardOutput ? '' : (known?.output ?? ''),
      serviceId: definition.serviceId,
      serviceName: service?.name ?? '',
      serviceTags: service?.tags ?? [],
      type: definition.kind.type,
      definition,
      origin,
      ...(since !== undefined && { since }),
    }
    this.#store(check, before)
    const same = before !== undefined && sameData(before.definition, definition)
    if (before !== undefined && !same) this.#edited.add(check.id)
    if (same && before.serviceName === check.serviceName && sameData(before.serviceTags, check.serviceTags))
      return undefined
    this.#notify({
      kind: 'check',
      id: check.id,
      op: 'put',
      ...(restored?.old !== undefined && { old: restored.old }),
    })
    return same ? undefined : check
  }

  /** Removes a check or maintenance marker. Returns false if it does not exist. */
  removeCheck(id: string): boolean {
    const check = this.#checks.get(id)
    if (check === undefined) return false
    this.#checks.delete(id)
    this.#reportableIds.delete(id)
    this.#reported.delete(id)
    this.#edited.delete(id)
    this.#unlink(check)
    this.#notify({
      kind: 'check',
      id,
      op: 'gone',
      ...tokenOf(check.definition, this.#services.get(check.serviceId)?.definition),
    })
    return true
  }

  /**
   * Records a check result. An identical status and output is a no-op. A check's first result counts as a status
   * change. So does a new output of the first result after an edit, which replaces that of the previous definition.
   */
  setStatus(id: string, status: CheckStatus, output: string): void {
    const before = this.#checks.get(id)
    if (before === undefined) return
    const storedOutput = this.#discardOutput ? '' : output
    const first = !this.#reported.has(id)
    this.#reported.add(id)
    const followsEdit = this.#edited.delete(id)
    // Even a first result that equals the declared status must be persisted.
    if (!first && before.status === status && before.output === storedOutput) return
    const statusChanged = before.status !== status
    this.#checks.set(id, { ...before, status, output: storedOutput, ...(statusChanged && { since: this.#now() }) })
    this.#notify({
      kind: 'check',
      id,
      op: first || followsEdit || statusChanged ? 'status' : 'output',
      ...(statusChanged && { old: before.status }),
    })
  }

  /**
   * Sets a maintenance marker on a service, or on the node if `serviceId` is undefined. An existing marker keeps its
   * reason. `since` is the start time in Unix milliseconds. Returns false if the service does not exist.
   */
  mark(serviceId: string | undefined, reason: string, since = this.#now()): boolean {
    const service = serviceId === undefined ? undefined : this.#services.get(serviceId)
    if (serviceId !== undefined && service === undefined) return false
    if (this.#checks.has(maintenanceCheckId(serviceId))) return true
    const mark = maintenanceMarker(service, reason, since)
    this.#store(mark, undefined)
    this.#notify({ kind: 'check', id: mark.id, op: 'put' })
    return true
  }

  /**
   * Adopts the catalog's tags for a service with tag override. Subscribers are not notified, since there is nothing to
   * sync.
   */
  adoptTags(serviceId: string, tags: readonly string[]): void {
    const entry = this.#services.get(serviceId)
    if (entry === undefined) return
    this.#services.set(serviceId, changedEntry(entry, { definition: { ...entry.definition, tags } }))
    this.#waits.wake(serviceId)
  }

  /** Records a result of the check of a tag. Returns whether that added or removed the tag. */
  setTagStatus(serviceId: string, tag: string, status: CheckStatus, result: string): boolean {
    const entry = this.#services.get(serviceId)
    const before = entry?.tagStatuses.get(tag)
    const output = this.#discardOutput ? '' : result
    if (entry === undefined || (before?.status === status && before.output === output)) return false
    const since = before?.status === status ? before.since : this.#now()
    const statuses = new Map(entry.tagStatuses).set(tag, { status, output, since })
    const updated = entryOf(entry.registered, entry.origin, statuses)
    this.#services.set(serviceId, updated)
    if ((before?.status === 'passing') === (status === 'passing')) return false
    this.#notify({ kind: 'service', id: serviceId, op: 'put' })
    this.#updateChecksOf(updated, check => check.definition !== undefined)
    return true
  }

  /** Sets `discard_check_output`. Enabling it clears existing outputs immediately. */
  discardOutput(discard: boolean): void {
    this.#discardOutput = discard
    if (!discard) return
    for (const check of this.#checks.values()) if (check.output !== '') this.setStatus(check.id, check.status, '')
  }

  /** Checks carry a copy of their service's name and tags. */
  #updateChecksOf({ definition: { id, name, tags } }: ServiceEntry, isIncluded: (check: LocalCheck) => boolean): void {
    for (const check of this.checksOfService(id)) {
      if (!isIncluded(check) || (check.serviceName === name && sameData(check.serviceTags, tags))) continue
      this.#checks.set(check.id, { ...check, serviceName: name, serviceTags: tags })
      this.#notify({ kind: 'check', id: check.id, op: 'put' })
    }
  }

  #store(check: LocalCheck, before: LocalCheck | undefined): void {
    if (before !== undefined && before.serviceId !== check.serviceId) this.#unlink(before)
    this.#checks.set(check.id, check)
    if (isAdvisory(check) || isRetained(check)) this.#reportableIds.add(check.id)
    else this.#reportableIds.delete(check.id)
    const ids = this.#checkIds.get(check.serviceId)
    if (ids === undefined) this.#checkIds.set(check.serviceId, new Set([check.id]))
    else ids.add(check.id)
  }

  #unlink(check: LocalCheck): void {
    const ids = this.#checkIds.get(check.serviceId)
    ids?.delete(check.id)
    if (ids?.size === 0) this.#checkIds.delete(check.serviceId)
  }

  #notify(change: LocalChange): void {
    if (change.kind === 'service') this.#waits.wake(change.id)
    for (const listener of this.#listeners) listener(change)
  }
}

function tokenOf(...registered: readonly ({ readonly token: string } | undefined)[]): Pick<LocalChange, 'token'> {
  const token = registered.find(one => one !== undefined && one.token !== '')?.token
  return token === undefined ? {} : { token }
}
