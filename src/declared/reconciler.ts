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
const retryMs = { store: 1000, rejected: 5000 } as const

export interface ReconcilerDeps extends Omit<KindDeps, 'onChange'> {
  readonly isLeader: () => boolean
}

type Stages = readonly (readonly Change[])[]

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
  #digest: { readonly value: string; readonly since: number } | undefined
  #undeclaredSince: number | undefined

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
    return conflict !== undefined && this.#deps.clock.now() - conflict.since >= ms ? conflict : undefined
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
    const { catalog, clock, server } = this.#deps
    const { kind } = this
    const digest = kind.digest()
    if (digest !== this.#digest?.value) this.#digest = { value: digest, since: clock.monotonic() }
    // Even without a change, the command makes the state current before it is first trusted.
    if (digest !== (catalog.digests.get(kind.section, server)?.digest ?? '') || (digest !== '' && !this.#hasSettled)) {
      await catalog.execute(publishDigest(kind.section, server, digest))
      this.loop.repeatIn(0)
      if (kind.digest() !== digest) return false
    }
    const agreement = this.#agreement(catalog)
    this.#noteConflict(agreement)
    const started = clock.monotonic()
    const stages = this.#permitted(agreement, this.#digest.since)
    this.loop.charge(clock.monotonic() - started)
    return this.#apply(stages)
  }

  /** The changes that the writer may apply now. */
  #permitted(agreement: Agreement, changedAt: number): Stages {
    if (this.kind.followsLeader === true) return this.#deps.isLeader() ? this.kind.difference() : []
    if (agreement.isUndeclared) return [this.#releases()]
    this.#undeclaredSince = undefined
    if (!agreement.isNewest) return []
    const isQuiet = this.#hasPassed(changedAt + quietMs)
    return this.kind
      .difference()
      .map(stage => permittedChanges(agreement, stage).filter(({ op }) => isQuiet || op !== 'delete'))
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
    return this.#undeclaredSince !== undefined && this.#hasPassed(this.#undeclaredSince + releaseAfterMs) ? changes : []
  }

  async #apply(stages: Stages): Promise<boolean> {
    const { catalog } = this.#deps
    const rejected: Failure[] = []
    let isComplete = true
    for (const stage of stages) {
      const planned = await planChanges(stage, catalog)
      for (const { change, error } of planned.rejected) rejected.push(failureOf(change, error))
      for (const changes of planned.transactions) {
        if (this.#isWriter(catalog)) rejected.push(...(await this.#write(changes)))
        isComplete &&= this.#isWriter(catalog) || changes.every(({ op }) => op === 'delete' || op === 'record')
      }
    }
    this.#rejected = rejected
    if (rejected.length > 0) this.loop.repeatIn(retryMs.rejected)
    return isComplete
  }

  /** Applies changes in one transaction, or in several if the store finds it too large. Returns those that failed. */
  async #write(changes: readonly Change[]): Promise<readonly Failure[]> {
    const whileWriter = (state: CatalogReads) => together(this.#isWriter(state) ? changes : [])(state)
    try {
      this.#log.written((await this.#deps.catalog.execute(unlessDigestsChange(this.kind.section, whileWriter))).result)
      return []
    } catch (error) {
      if (!hasCode(error, /^STORE_TOO_LARGE$/)) throw error
      if (changes.length === 1) return changes.map(change => failureOf(change, error))
      const half = changes.length >> 1
      return [...(await this.#write(changes.slice(0, half))), ...(await this.#write(changes.slice(half)))]
    }
  }

  #agreement(state: CatalogReads): Agreement {
    return agreementOf(serverFiles(state, this.kind.section, this.#deps.server))
  }

  #isWriter(state: CatalogReads): boolean {
    if (this.loop.isClosed) return false
    const { isUndeclared, isWriter } = this.#agreement(state)
    return this.kind.followsLeader === true || isUndeclared ? this.#deps.isLeader() : isWriter
  }

  #noteConflict(agreement: Agreement): void {
    const found = conflictOf(agreement, this.kind)
    const now = this.#deps.clock.now()
    this.#conflict = found && { ...found, since: this.#conflict?.since ?? now }
    if (this.#conflict === undefined) return
    if (this.conflict() === undefined) this.loop.repeatIn(this.#conflict.since + conflictGraceMs - now)
    else this.#log.conflict(this.#conflict)
  }

  /** Whether a monotonic time has passed. If not, another round runs then. */
  #hasPassed(at: number): boolean {
    const waitMs = at - this.#deps.clock.monotonic()
    if (waitMs > 0) this.loop.repeatIn(waitMs)
    return waitMs <= 0
  }
}

const hasCode = (error: unknown, code: RegExp): boolean => error instanceof MusterError && code.test(error.code)

const failureOf = ({ kind, name, location }: Change, error: unknown): Failure => ({
  ...{ code: 'declared-rejected', kind, name, location, cause: errorMessage(error) },
  remedy: (error instanceof MusterError ? error.hint : undefined) ?? 'correct the declaration',
})
