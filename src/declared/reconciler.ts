import { publishDigest, setOrigin, unlessDigestsChange, type CatalogReads } from '../catalog/index.js'
import { errorMessage, MusterError } from '../lib/errors.js'
import { sectionOfType, type DeclaredType } from '../model/catalog/declared.js'
import { agreementOf, conflictOf, permittedChanges, serverFiles, type Agreement, type Conflict } from './agreement.js'
import { quietMs, type Change, type DeclaredKind, type Failure, type KindDeps } from './kind.js'
import { ReconcilerLog } from './reconciler-log.js'
import { RoundLoop } from './round-loop.js'
import { planChanges, together } from './transactions.js'

/** Files that differ are reported after this long, since they do not reach all servers at the same moment. */
const conflictGraceMs = 3000
/** How long objects stay read-only when no server declares their kind, as after a restore into another cluster. */
const releaseAfterMs = 10_000
/** How long a server waits for the one that writes before it reports that and becomes ready anyway. */
const writerTimeoutMs = 30_000
const retryMs = { store: 1000, rejected: 5000 } as const

export interface ReconcilerDeps extends Omit<KindDeps, 'onChange'> {
  readonly isLeader: () => boolean
  /** Whether all files that may declare objects are loaded. */
  readonly isComplete: () => boolean
}

/** Changes in stages, and whether this server is the one that writes them. */
interface Work {
  readonly stages: readonly (readonly Change[])[]
  readonly isWriter: (agreement: Agreement) => boolean
}

/**
 * Keeps one kind of object in the catalog equal to the declarations. Runs on every server: each publishes a digest of
 * its files and finds what cannot be applied, and one of them writes.
 */
export class Reconciler {
  readonly kind: DeclaredKind
  readonly loop: RoundLoop
  readonly #deps: ReconcilerDeps
  readonly #log: ReconcilerLog
  #hasSettled = false
  #rejected: readonly Failure[] = []
  #conflict: (Conflict & { readonly since: number }) | undefined
  /** When the conflict was first seen, in monotonic milliseconds. */
  #conflictSeenAt = 0
  #digest: { readonly value: string; readonly since: number } | undefined
  #undeclaredSince: number | undefined
  #unwrittenSince: number | undefined
  /** Whether this process has seen the files declare objects that may still be in the catalog. */
  #hasDeclared = false

  constructor(createKind: (deps: KindDeps) => DeclaredKind, deps: ReconcilerDeps) {
    const { catalog, clock, log } = deps
    this.#deps = deps
    this.loop = new RoundLoop({
      ...{ catalog, clock, round: () => this.#tryRound() },
      topics: () => [catalog.digests.topics.all(), catalog.members.topics.all(), ...this.kind.topics()],
    })
    this.kind = createKind({
      ...deps,
      onChange: () => {
        this.loop.request()
      },
    })
    this.#log = new ReconcilerLog(this.kind, log, clock)
  }

  /** Whether the declarations have been in the catalog once, as far as they could be written. */
  get hasSettled(): boolean {
    return this.#hasSettled
  }

  get failures(): readonly Failure[] {
    return [...(this.kind.failures?.() ?? []), ...this.#rejected]
  }

  /** How the files of the servers differ, if they have for at least `ms`. `since` is in Unix milliseconds. */
  conflict(ms = conflictGraceMs): (Conflict & { readonly since: number }) | undefined {
    const conflict = this.#conflict
    return conflict !== undefined && this.#deps.clock.monotonic() - this.#conflictSeenAt >= ms ? conflict : undefined
  }

  async #tryRound(): Promise<boolean> {
    try {
      const isComplete = await this.#round()
      this.#hasSettled ||= isComplete
      return isComplete
    } catch (error) {
      this.loop.repeatIn(retryMs.store)
      if (!hasCode(error, /_CLOSED$/)) this.#log.retrying(errorMessage(error))
      return false
    } finally {
      this.#log.failures(this.failures)
    }
  }

  /** Returns whether everything is written that can be now. */
  async #round(): Promise<boolean> {
    const { clock, isLeader } = this.#deps
    const { kind } = this
    const digest = kind.digest()
    if (digest !== this.#digest?.value) this.#digest = { value: digest, since: clock.monotonic() }
    this.#hasDeclared ||= digest !== ''
    if (kind.followsLeader === true) {
      // The digest comes second, because a full store still accepts a deletion.
      const isComplete = await this.#apply({ stages: isLeader() ? kind.difference() : [], isWriter: isLeader })
      await this.#publish(digest)
      return isComplete
    }
    const agreement = await this.#publish(digest)
    if (kind.digest() !== digest) return false
    const started = clock.monotonic()
    const work = this.#permitted(agreement, this.#digest.since)
    this.loop.charge(clock.monotonic() - started)
    return this.#apply(work)
  }

  async #publish(digest: string): Promise<Agreement> {
    const { catalog, server } = this.#deps
    const { section } = this.kind
    // Even without a change, the command makes the state current before it is first trusted.
    if (digest !== (catalog.digests.get(section, server)?.digest ?? '') || (digest !== '' && !this.#hasSettled))
      await catalog.execute(publishDigest(section, server, digest))
    const agreement = this.#agreement(catalog)
    this.#noteConflict(agreement)
    return agreement
  }

  /** The changes that the writer may apply now. */
  #permitted(agreement: Agreement, changedAt: number): Work {
    const { isLeader, isComplete } = this.#deps
    // A server that has never declared anything may just lack its files.
    if (agreement.isUndeclared && (!this.#hasDeclared || agreement.abstaining.length > 0))
      return {
        stages: isComplete() ? [this.#releases()] : [],
        isWriter: ({ isUndeclared }) => isUndeclared && isLeader(),
      }
    this.#undeclaredSince = undefined
    const stages = agreement.isNewest ? this.kind.difference() : []
    if (agreement.isUndeclared && stages.every(stage => stage.length === 0)) this.#hasDeclared = false
    const isQuiet = this.#hasPassed(changedAt + quietMs)
    const guarded = (change: Change): Change | [] => {
      if (change.op !== 'delete') return change
      if (!isQuiet) return []
      return isComplete() ? change : { ...change, command: () => ({ rejection: incompleteFiles }) }
    }
    return {
      stages: stages.map(stage => permittedChanges(agreement, stage).flatMap(guarded)),
      isWriter: ({ isWriter }) => isWriter,
    }
  }

  /** Turns declared objects into ordinary ones, since nothing could ever change them otherwise. */
  #releases(): readonly Change[] {
    const { catalog, clock } = this.#deps
    const types = (Object.keys(sectionOfType) as DeclaredType[]).filter(
      type => sectionOfType[type] === this.kind.section,
    )
    const changes = types.flatMap(kind =>
      Array.from(catalog.origins.ids(kind), (name): Change => ({
        op: 'record',
        kind,
        name,
        location: '',
        command: setOrigin(kind, name, undefined),
      })),
    )
    this.#undeclaredSince = changes.length === 0 ? undefined : (this.#undeclaredSince ?? clock.monotonic())
    if (this.#undeclaredSince === undefined) return []
    this.#log.releasing(changes.length)
    return this.#hasPassed(this.#undeclaredSince + releaseAfterMs) ? changes : []
  }

  async #apply(work: Work): Promise<boolean> {
    const { catalog, clock } = this.#deps
    const isWriter = (state: CatalogReads): boolean => !this.loop.isClosed && work.isWriter(this.#agreement(state))
    let rejected: readonly Failure[] = []
    const unwritten: Change[] = []
    for (const stage of work.stages) {
      const planned = await planChanges(stage, catalog)
      rejected = rejected.concat(planned.rejected.map(({ change, error }) => failureOf(change, error)))
      for (const changes of planned.transactions) {
        if (isWriter(catalog)) rejected = rejected.concat(await this.#write(changes, isWriter))
        if (!isWriter(catalog)) unwritten.push(...changes.filter(({ op }) => op === 'create' || op === 'update'))
      }
    }
    this.#unwrittenSince = unwritten.length === 0 ? undefined : (this.#unwrittenSince ?? clock.monotonic())
    const isOverdue = this.#unwrittenSince !== undefined && this.#hasPassed(this.#unwrittenSince + writerTimeoutMs)
    this.#rejected = isOverdue ? rejected.concat(unwritten.map(change => failureOf(change, notWritten))) : rejected
    if (rejected.length > 0) this.loop.repeatIn(retryMs.rejected)
    return unwritten.length === 0 || isOverdue
  }

  /** Applies changes in one transaction, or in several if the store finds it too large. Returns those that failed. */
  async #write(changes: readonly Change[], isWriter: (state: CatalogReads) => boolean): Promise<readonly Failure[]> {
    const whileWriter = (state: CatalogReads) => together(isWriter(state) ? changes : [])(state)
    try {
      this.#log.written((await this.#deps.catalog.execute(unlessDigestsChange(this.kind.section, whileWriter))).result)
      return []
    } catch (error) {
      if (!hasCode(error, /^STORE_(TOO_LARGE|FULL)$/)) throw error
      if (changes.length === 1 || hasCode(error, /FULL/)) return changes.map(change => failureOf(change, error))
      const half = changes.length >> 1
      return [
        ...(await this.#write(changes.slice(0, half), isWriter)),
        ...(await this.#write(changes.slice(half), isWriter)),
      ]
    }
  }

  #agreement(state: CatalogReads): Agreement {
    return agreementOf(serverFiles(state, this.kind.section, this.#deps.server))
  }

  #noteConflict(agreement: Agreement): void {
    const found = conflictOf(agreement, this.kind)
    const { clock } = this.#deps
    if (this.#conflict === undefined) this.#conflictSeenAt = clock.monotonic()
    this.#conflict = found && { ...found, since: this.#conflict?.since ?? clock.now() }
    if (this.#conflict !== undefined && this.#hasPassed(this.#conflictSeenAt + conflictGraceMs))
      this.#log.conflict(this.#conflict)
  }

  /** Whether a monotonic time has passed. If not, another round runs then. */
  #hasPassed(at: number): boolean {
    const waitMs = at - this.#deps.clock.monotonic()
    if (waitMs > 0) this.loop.repeatIn(waitMs)
    return waitMs <= 0
  }
}

const incompleteFiles = new MusterError('DECLARED_HELD', 'it is not deleted while a config file cannot be loaded', {
  hint: 'correct or remove the file that "muster validate" reports',
})

const notWritten = new MusterError('DECLARED_UNWRITTEN', 'the server that should write it has not done so', {
  hint: 'run "muster doctor" on the other servers',
})

const hasCode = (error: unknown, code: RegExp): boolean => error instanceof MusterError && code.test(error.code)

const failureOf = ({ kind, name, location }: Change, error: unknown): Failure => ({
  ...{ code: 'declared-rejected', kind, name, location, cause: errorMessage(error) },
  remedy: (error instanceof MusterError ? error.hint : undefined) ?? 'correct the declaration',
})
