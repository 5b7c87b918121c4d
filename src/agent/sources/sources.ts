import { startsProgram } from '../../checks/schema/index.js'
import { allChecks, type CheckDefinition, type DeclaredChange, type Settings } from '../../config/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { compareDeclared } from './compare-declared.js'
import type { LocalState } from '../local-state.js'
import type { Registrations } from '../registrations.js'
import type { Declarations, ServiceSource, SourceKind, SourceStatus } from './source.js'
import type { Cause } from '../../model/changes.js'

interface SourcesDeps {
  readonly local: LocalState
  readonly registrations: Registrations
  readonly settings: () => Settings
  readonly log: Logger
}

const noDeclarations: Declarations = { services: new Map(), checks: new Map() }

/** Runs the sources of an agent and applies what they declare. If two declare the same ID, the earlier one wins. */
export class ServiceSources {
  readonly #sources: readonly ServiceSource[]
  readonly #deps: SourcesDeps
  readonly #declared = new Map<SourceKind, Declarations>()
  /** The declarations without those that another source overrides. */
  readonly #applied = new Map<SourceKind, Declarations>()

  constructor(sources: readonly ServiceSource[], deps: SourcesDeps) {
    this.#sources = sources
    this.#deps = deps
  }

  /** Returns undefined if no source has anything to wait for. */
  prepare(): Promise<unknown> | undefined {
    const waits = this.#sources.flatMap(source => source.prepare?.() ?? [])
    return waits.length === 0 ? undefined : Promise.all(waits)
  }

  reloaded(): void {
    for (const source of this.#sources) source.reloaded?.()
  }

  statuses(): readonly SourceStatus[] {
    return this.#sources.flatMap(source => source.status?.() ?? [])
  }

  /** Starts all sources synchronously, in order. */
  async start(): Promise<void> {
    const kinds = this.#sources.map(({ kind }) => kind)
    const started = this.#sources.map((source, rank) =>
      source.start((declared, wasRead = () => true) => {
        this.#declared.set(source.kind, declared)
        const changes = this.#apply(source.kind, kinds.slice(0, rank), wasRead)
        for (const [at, kind] of kinds.entries()) if (at > rank) this.#apply(kind, kinds.slice(0, at), () => false)
        return changes
      }),
    )
    await Promise.all(started)
  }

  async close(): Promise<void> {
    await Promise.all(this.#sources.map(source => source.close()))
  }

  #apply(source: SourceKind, winners: readonly SourceKind[], wasRead: (file: string) => boolean): DeclaredChange[] {
    const { local, registrations } = this.#deps
    const declared = this.#declared.get(source)
    if (declared === undefined) return []
    const effective = winners.reduce(
      (rest, winner) => without(rest, this.#declared.get(winner) ?? noDeclarations),
      declared,
    )
    const compared = compareDeclared(source, this.#applied.get(source) ?? noDeclarations, effective, local, wasRead)
    const changes = [...compared.changes, ...compared.missing]
    this.#applied.set(source, effective)
    // Removals come last, so that a check that moves to another service, or out of one, keeps its status.
    for (const change of changes)
      if (
        change.kind === 'service'
        && change.op !== 'remove'
        && this.#mayRun(source, allChecks(change.declared.definition))
      )
        local.because(causeOf(source, change), () => {
          registrations.declareService(source, change.declared, change.isRestored)
        })
    for (const change of changes)
      if (change.kind === 'check' && change.op !== 'remove' && this.#mayRun(source, [change.declared.definition]))
        local.because(causeOf(source, change), () =>
          registrations.declareCheck(source, change.declared, change.isRestored),
        )
    const removals = changes.filter(change => change.op === 'remove' || checkIdsRemovedBy(change).length > 0)
    const checks = removals.length === 0 ? undefined : checkIdsOf(effective)
    // A service that another source has taken over stays, but without the checks of this one.
    for (const change of removals)
      local.because(causeOf(source, change), () => {
        for (const id of checkIdsRemovedBy(change)) if (!checks?.has(id)) registrations.withdrawCheck(source, id)
        if (change.kind === 'service' && change.op === 'remove') registrations.withdrawService(source, change.id)
      })
    for (const { kind, id, at } of compared.moved) local.moveOrigin(kind, id, { source, at })
    return changes
  }

  #mayRun(source: SourceKind, checks: readonly CheckDefinition[]): boolean {
    const script = checks.find(({ kind }) => startsProgram(kind.type))
    if (script === undefined || source.allowsScripts(this.#deps.settings())) return true
    this.#deps.log.warn('skipped a declaration because its source may not run scripts', {
      source: source.name,
      check: script.id,
    })
    return false
  }
}

const causeOf = (source: SourceKind, change: DeclaredChange): Cause => ({
  reason:
    change.op === 'remove'
      ? `no longer declared in ${source.describe(change.before.origin)}`
      : `from ${source.describe(change.declared.origin)}`,
})

function without(declared: Declarations, overriding: Declarations): Declarations {
  return {
    ...declared,
    services: new Map([...declared.services].filter(([id]) => !overriding.services.has(id))),
    checks: new Map([...declared.checks].filter(([id]) => !overriding.checks.has(id))),
  }
}

function checkIdsRemovedBy(change: DeclaredChange): readonly string[] {
  if (change.kind === 'check') return change.op === 'remove' ? [change.id] : []
  if (change.kind !== 'service') return []
  const remaining = change.op === 'remove' ? [] : change.declared.definition.checks.map(({ id }) => id)
  return (change.before?.definition.checks ?? []).map(({ id }) => id).filter(id => !remaining.includes(id))
}

/** The IDs of all declared checks, including those of services. */
function checkIdsOf({ services, checks }: Declarations): ReadonlySet<string> {
  const ids = new Set(checks.keys())
  for (const { definition } of services.values()) for (const check of definition.checks) ids.add(check.id)
  return ids
}
