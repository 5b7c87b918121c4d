import { errorMessage } from '../../lib/errors.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { apiOrigin } from '../sources/api/kind.js'
import { fileKind } from '../sources/files/kind.js'
import type { Declarations, IsRenewed, OwnerOf, ServiceSource, SourceKind } from '../sources/source.js'
import type { ApiRecords, CheckRecord } from './api-records.js'
import { apply, type ApplyDependencies } from './apply.js'
import { compare, isChange, type Differences } from './compare.js'
import { DeclaredIndex, noDeclarations } from './declared-index.js'
import type { DesiredInputs, NodeInputs } from './desired-state.js'
import { endOverrides } from './end-overrides.js'
import { persistRecords, type RecordStoreDependencies } from './record-store.js'
import { forgetContainer, retainChecks, type RetentionContext } from './retain-checks.js'

export interface ReconcilerDependencies extends ApplyDependencies, RecordStoreDependencies {
  readonly records: ApiRecords
  /** The agent restarts when it changes. */
  readonly nodeAddress: string
  /** In order of precedence. The config files take precedence over all of them. */
  readonly sources: () => readonly ServiceSource[]
  /** Called after each reconciliation, with the IDs of the affected services if only records have changed. */
  readonly onReconciled: (serviceIds: ReadonlySet<string> | undefined) => void
  /** Called with the IDs of the services that have changed in any way, or that depend on a record. '' is the node. */
  readonly onApplied: (serviceIds: Iterable<string>) => void
  readonly log: Logger
}

/** The services to compare. An edit of one file among thousands need not wait for those whose inputs are the same. */
type Scope = 'all' | 'affected'

interface Collected {
  readonly files: DeclaredIndex
  readonly declared: DeclaredIndex
  readonly accepted: ReadonlyMap<ServiceSource, Declarations>
}

const maxLoggedEntries = 20

/**
 * Makes the services and checks that run equal to the desired state. Whatever the occasion, it takes the same steps:
 * it collects the inputs, compares `desiredState` of them with the local state, and applies the differences. Nothing
 * else adds a service or check to the local state, or removes one.
 */
export class Reconciler implements NodeInputs {
  readonly records: ApiRecords
  readonly nodeAddress: string
  readonly #deps: ReconcilerDependencies
  #files = new DeclaredIndex(fileKind, noDeclarations)
  #declared = this.#files

  constructor(deps: ReconcilerDependencies) {
    this.#deps = deps
    this.records = deps.records
    this.nodeAddress = deps.nodeAddress
  }

  get files(): DeclaredIndex {
    return this.#files
  }
  /** The declarations of all sources. */
  get declared(): DeclaredIndex {
    return this.#declared
  }

  /** Makes the services of the other sources known before the first reconciliation. Applies nothing. */
  discoverServices(): void {
    const context = { ...this.#context(), records: this.records.copy(), log: undefined }
    this.#declared = this.#collect(noDeclarations, context, () => false).declared
  }

  /** Reconciles with the current declarations, as when a source has changed. */
  reconcile(isRenewed?: IsRenewed, scope?: Scope): Differences {
    return this.reconcileFiles(this.#files.declarations, isRenewed, scope)
  }

  /** Reconciles with what the config files declare from now on: at the start, and at each reload. */
  reconcileFiles(inFiles: Declarations, isRenewed: IsRenewed = () => false, scope: Scope = 'all'): Differences {
    const differences = this.#reconcile(inFiles, isRenewed, scope)
    this.#persistInBackground()
    this.#deps.onReconciled(undefined)
    return differences
  }

  /** Reconciles a service and those whose records a request has changed. Resolves when the records are on disk. */
  reconcileRecords(serviceId?: string): Promise<unknown> {
    const serviceIds = this.#affectedServices()
    if (serviceId !== undefined) serviceIds.add(serviceId)
    const { records } = this
    const { services, checks } = records.changes
    // A source may be waiting for an ID that has become free.
    const affectsAll =
      this.#declared.hasConflicts
      && ([...services].some(id => !records.services.has(id)) || [...checks].some(id => !records.checks.has(id)))
    if (affectsAll) this.#reconcile(this.#files.declarations, () => false, 'all', checks)
    else {
      for (const id of serviceIds) retainChecks(id, this.#context())
      apply(compare(this, this.#deps.local, serviceIds), this.#deps, checks)
      this.#deps.onApplied(serviceIds)
    }
    const saved = persistRecords(records, this.#deps)
    this.#deps.onReconciled(affectsAll ? undefined : serviceIds)
    return saved
  }

  /** Returns what a reload with these files would change. */
  plan(files: Declarations): Differences {
    const context = { ...this.#context(), records: this.records.copy(), log: undefined }
    const { declared } = this.#collect(files, context, ({ source }) => source === fileKind)
    return compare({ declared, records: context.records, nodeAddress: this.nodeAddress }, this.#deps.local)
  }

  /** Reconciles although nothing has changed. A difference is a bug, so it is logged. */
  repair(): void {
    const { services, checks, markers } = this.reconcile()
    const entries = [
      ...services.filter(isChange).map(({ id }) => `service ${id}`),
      ...[...checks.filter(isChange), ...markers].map(({ id }) => `check ${id}`),
    ]
    if (entries.length === 0) return
    const fields = { count: entries.length, entries: entries.slice(0, maxLoggedEntries).join(', ') }
    this.#deps.log.warn('repaired a difference between the desired and the running state', fields)
  }

  /** The IDs of the services whose desired state depends on a record. */
  servicesWithRecords(): readonly string[] {
    const { checks, removedServices, removedChecks, retagged } = this.records
    const overridden = [...removedChecks.values(), ...[...checks.values()].flatMap(({ overrides }) => overrides ?? [])]
    return [
      ...this.records.serviceIds(),
      ...removedServices.keys(),
      ...retagged.keys(),
      ...overridden.map(({ definition }) => definition.serviceId),
    ]
  }

  /** Whether a service comes from the API or from another source than the files. */
  isKnown(id: string): boolean {
    return this.records.services.has(id) || (this.#declared.service(id)?.origin.source ?? fileKind) !== fileKind
  }

  /** The IDs for which {@link isKnown} holds. */
  knownServices(): readonly string[] {
    return [...this.records.services.keys(), ...this.#declared.serviceIds().filter(id => this.isKnown(id))]
  }

  /** The stopped containers that a record waits for. */
  containers(): readonly string[] {
    return [...this.records.checks.values()].flatMap(one => (one.waitsUntil === undefined ? [] : (one.container ?? [])))
  }

  containerRemoved(id: string): void {
    forgetContainer(id, this.#context())
    this.#persistInBackground()
  }

  #reconcile(inFiles: Declarations, isRenewed: IsRenewed, scope: Scope, registered?: ReadonlySet<string>): Differences {
    const previous = this.#declared
    const withRecords = this.servicesWithRecords()
    const { files, declared, accepted } = this.#collect(inFiles, this.#context(), isRenewed)
    this.#files = files
    this.#declared = declared
    const serviceIds = scope === 'all' ? undefined : new Set([...declared.differingFrom(previous), ...withRecords])
    const differences = compare(this, this.#deps.local, serviceIds)
    apply(differences, this.#deps, registered)
    this.#deps.onApplied([...withRecords, ...servicesIn(differences)])
    for (const [source, declarations] of accepted) source.applied(declarations)
    return differences
  }

  /** Collects the declarations of all sources, and updates the records of `context` for them. */
  #collect(inFiles: Declarations, context: RetentionContext, isRenewed: IsRenewed): Collected {
    const { records } = context
    const heldBefore = countHeldIds(records)
    const files = new DeclaredIndex(fileKind, inFiles)
    const accepted = new Map<ServiceSource, Declarations>()
    let declared = files
    endOverrides({ ...context, declared, source: fileKind, isRenewed })
    for (const source of this.#deps.sources()) {
      const declarations = source.declare(ownerOf({ declared, records }, source.kind))
      accepted.set(source, declarations)
      declared = new DeclaredIndex(source.kind, declarations, declared)
      endOverrides({ ...context, declared, source: source.kind, isRenewed })
    }
    const complete = { ...context, declared }
    for (const id of records.serviceIds()) retainChecks(id, complete)
    // A source may have been waiting for an ID that has now become free.
    if (declared.hasConflicts && countHeldIds(records) < heldBefore) return this.#collect(inFiles, context, isRenewed)
    return { files, declared, accepted }
  }

  /** A check affects each service that has, had or is declared with a check of the same ID. */
  #affectedServices(): Set<string> {
    const { services, checks, servicesOfChecks } = this.records.changes
    const ids = new Set([...services, ...servicesOfChecks])
    for (const id of checks)
      for (const check of [this.#deps.local.checks().get(id), this.#declared.check(id)?.definition])
        if (check !== undefined) ids.add(check.serviceId)
    return ids
  }

  #context(): RetentionContext {
    const { records, clock, log } = this.#deps
    return { declared: this.#declared, records, now: clock.monotonic(), log }
  }

  #persistInBackground(): void {
    persistRecords(this.records, this.#deps).catch((error: unknown) => {
      this.#deps.log.warn('could not persist a change of the registrations; retrying', { error: errorMessage(error) })
    })
  }
}

const servicesIn = ({ services, checks, markers }: Differences): readonly string[] => [
  ...services.map(({ id }) => id),
  ...checks.flatMap(({ running, desired }) => [running, desired].flatMap(one => one?.definition?.serviceId ?? [])),
  ...markers.map(({ serviceId }) => serviceId),
]

const holdsId = (check: CheckRecord): boolean => check.waitsUntil === undefined && check.hasLostId !== true

const countHeldIds = ({ services, checks }: ApiRecords): number =>
  services.size + [...checks.values()].filter(holdsId).length

/** An ID belongs to an earlier source, or to a client that registered it before `source` declared it. */
const ownerOf =
  ({ declared, records }: DesiredInputs, source: SourceKind): OwnerOf =>
  (kind, id, serviceId) => {
    const earlier = declared[kind](id)
    if (earlier !== undefined) return { origin: earlier.origin, isOverride: false }
    const check = records.checks.get(id)
    const isOtherCheck = check !== undefined && check.serviceId !== serviceId && holdsId(check)
    const record = kind === 'service' ? records.services.get(id) : isOtherCheck ? check : undefined
    if (record === undefined) return undefined
    // A service with the checks of a container is that container's instance, also after a restart of either.
    const hasItsChecks = kind === 'service' && records.checksOf(id).some(one => one.definition?.container !== undefined)
    return { origin: apiOrigin, isOverride: hasItsChecks || record.overrides?.origin.source === source }
  }
