import {
  extendHistory,
  orphanObject,
  publishDigest,
  unlessDigestsChange,
  withdrawDigest,
  type CatalogReads,
} from '../catalog/index.js'
import { errorMessage, MusterError } from '../lib/errors.js'
import { typesOf, type DeclaredSection, type DeclaredType } from '../model/catalog/declared.js'
import { agreementOf, dissentOf, permittedChanges, serverFiles, type Agreement } from './agreement.js'
import { ConflictTracker, type LastingConflict } from './conflict-tracker.js'
import type { DeclaringFiles } from './declaring-files.js'
import { historyHash, holdIfRetired } from './history.js'
import type { Change, DeclaredKind, Dissent, Failure, KindDeps } from './kind.js'
import { noOrphans, orphansOf } from './orphans.js'
import { QuietPeriod } from './quiet-period.js'
import { ReconcilerLog } from './reconciler-log.js'
import { RoundLoop } from './round-loop.js'
import { planChanges, together } from './transactions.js'
import { declaredCause } from './cause.js'

/** How long objects stay read-only when no server declares their kind, as after a restore into another cluster. */
const releaseAfterMs = 10_000
/** How long a server waits for the one that writes before it reports that and becomes ready anyway. */
const writerTimeoutMs = 30_000
const retryMs = { store: 1000, rejected: 5000 } as const

export interface ReconcilerDeps extends KindDeps {
  readonly isLeader: () => boolean
  /** False if a file that may have declared objects has lost its last valid version. */
  readonly isComplete: () => boolean
  /** Undefined for a section that has no keys, queries or nodes. */
  readonly filesOf: (section: DeclaredSection) => DeclaringFiles | undefined
}

/** Changes in stages, and whether this server is the one that writes them. */
interface Work {
  readonly stages: readonly (readonly Change[])[]
  readonly dissent?: Dissent | undefined
  readonly isWriter: (agreement: Agreement) => boolean
}

/**
 * Keeps one kind of object in the catalog equal to the declarations. Runs on every server: each publishes a digest of
 * its files and finds what cannot be applied, and one of them writes.
 */
export class Reconciler {
  readonly kind: DeclaredKind
  readonly loop: RoundLoop
  readonly quiet: QuietPeriod
  readonly #deps: ReconcilerDeps
  readonly #conflicts: ConflictTracker
  readonly #log: ReconcilerLog
  #orphans = noOrphans
  #hasSettled = false
  /** Whether the last round has found objects that the files no longer declare. */
  #hasRetiring = false
  #rejected: readonly Failure[] = []
  #held: readonly Failure[] = []
  /** Whether, at any time since this process started, its files were free of conflicts or the cluster was new. */
  #isConfirmed = false
  #undeclaredSince: number | undefined
  #unwrittenSince: number | undefined
  /** Whether this server's files have declared objects that may still be in the catalog. */
  #hasDeclared = false

  constructor(createKind: (deps: KindDeps) => DeclaredKind, deps: ReconcilerDeps) {
    const { catalog, clock, log } = deps
    this.#deps = deps
    this.loop = new RoundLoop({
      catalog,
      clock,
      round: () => this.#tryRound(),
      topics: () =>
        this.orphans.length > 0
          ? [catalog.topics.all()]
          : [catalog.digests.topics.all(), catalog.members.topics.all(), ...this.kind.topics()],
    })
    this.kind = createKind({
      ...deps,
      onChange: () => {
        deps.onChange()
        this.loop.request()
      },
    })
    this.quiet = new QuietPeriod(clock)
    this.#conflicts = new ConflictTracker(this.kind, deps, this.loop)
    this.#log = new ReconcilerLog(this.kind, log, clock)
  }

  /** Whether the declarations have been written at least once, apart from those that could not be written. */
  get hasSettled(): boolean {
    return this.#hasSettled
  }

  /** Whether the current declarations are written, apart from the {@link failures}, and no deletion waits. */
  get isApplied(): boolean {
    return this.loop.isCurrent && !this.#hasRetiring
  }

  get failures(): readonly Failure[] {
    return [...(this.kind.failures?.() ?? []), ...this.#rejected, ...this.#held]
  }

  /** The objects that are in force although no server declares them any more. */
  get orphans(): readonly Failure[] {
    return this.#orphans.failures
  }

  /** How the files of the servers differ, if they have for at least `ms`. */
  conflict(ms?: number): LastingConflict | undefined {
    return this.#conflicts.lasting(ms)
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
      this.#log.failures([...(this.kind.failures?.() ?? []), ...this.#rejected])
    }
  }

  /** Returns whether everything is written that can be now. */
  async #round(): Promise<boolean> {
    const { kind } = this
    const isComplete = await (kind.followsLeader === true ? this.#followLeader() : this.#followAgreement())
    await unlessFull(this.#conflicts.compare())
    await this.#findOrphans()
    return isComplete
  }

  async #findOrphans(): Promise<void> {
    const { catalog, clock, isLeader } = this.#deps
    const started = clock.monotonic()
    this.#orphans = orphansOf(this.kind, catalog)
    if (this.#orphans === noOrphans) return
    this.loop.charge(clock.monotonic() - started)
    if (!isLeader()) return
    const { transactions } = await planChanges(this.#orphans.cleanups, catalog)
    for (const changes of transactions) await catalog.execute(together(changes))
  }

  async #followLeader(): Promise<boolean> {
    const { isLeader } = this.#deps
    const { kind } = this
    const digest = kind.digest()
    const dissent = this.#dissent(digest)
    const stages = isLeader() ? kind.difference(dissent) : []
    await this.#remember(kind.permissions?.() ?? [])
    // The digest is published last. A full store would reject that write, but it still accepts the deletions.
    const isComplete = await this.#apply({ stages, dissent, isWriter: isLeader })
    await this.#publish(digest)
    return isComplete
  }

  async #followAgreement(): Promise<boolean> {
    const { catalog, clock, server, filesOf } = this.#deps
    const digest = this.kind.digest()
    const files = filesOf(this.kind.section)
    const published = catalog.digests.get(this.kind.section, server)?.digest
    this.#hasDeclared ||= digest !== '' || (published !== undefined && files?.provesRemoval === true)
    // An empty digest would let the other servers delete the objects of the files that this server has lost.
    if (files !== undefined && !this.#hasDeclared && published !== undefined && (published !== '' || files.lacksFiles))
      await catalog.execute(withdrawDigest(this.kind.section, server))
    const agreement = await this.#publish(digest)
    if (this.kind.digest() !== digest) return false
    const ofOthers = catalog.digests.all().filter(record => record.server !== server.toLowerCase())
    this.quiet.observe(digest, Math.max(0, ...ofOthers.map(({ modified }) => modified)))
    const started = clock.monotonic()
    const work = this.#permitted(agreement, this.#dissent(digest))
    this.loop.charge(clock.monotonic() - started)
    this.#hasRetiring = work.retiring.length > 0
    await this.#remember(work.retiring)
    return this.#apply(work)
  }

  async #publish(digest: string): Promise<Agreement> {
    const { catalog, server } = this.#deps
    const { section } = this.kind
    // Until the declarations have settled, even an unchanged digest is published. The command brings this server's copy
    // of the catalog up to date before the digests in it are compared.
    if (digest !== (catalog.digests.get(section, server)?.digest ?? '') || (digest !== '' && !this.#hasSettled))
      await catalog.execute(publishDigest(section, server, digest))
    const agreement = this.#agreement(catalog)
    const conflict = this.#conflicts.observe(agreement)
    if (conflict !== undefined) this.#log.conflict(conflict)
    return agreement
  }

  /** Every server adds to the history, whether or not it is the one that writes. */
  async #remember(hashes: readonly bigint[]): Promise<void> {
    const { catalog } = this.#deps
    const { section } = this.kind
    if (hashes.some(hash => !catalog.history.has(section, hash)))
      await unlessFull(catalog.execute(extendHistory(section, hashes)))
  }

  #dissent(digest: string): Dissent | undefined {
    const { catalog, server } = this.#deps
    const { section } = this.kind
    const servers = serverFiles(catalog, section, server)
    const dissent = dissentOf(servers, digest)
    // A new cluster has retired nothing, and needs its objects even if the files differ.
    const isNew = (): boolean => !hasObjects(catalog, section) && servers.every(one => one.digest !== '')
    this.#isConfirmed ||= dissent?.isConflict !== true || isNew()
    return dissent && { ...dissent, isUnconfirmed: !this.#isConfirmed }
  }

  /** The changes that the writer may apply now, and the history hashes of the objects that leave the files. */
  #permitted(agreement: Agreement, dissent: Dissent | undefined): Work & { readonly retiring: readonly bigint[] } {
    const { catalog, isLeader, isComplete, filesOf } = this.#deps
    const { section } = this.kind
    const files = filesOf(section)
    // A server that has never declared anything may just lack its files.
    if (agreement.isUndeclared && (!this.#hasDeclared || agreement.abstaining.length > 0)) {
      const releases = isComplete() ? this.#releases() : []
      if (!hasObjects(catalog, section)) files?.forgetPrevious()
      return {
        stages: [releases],
        retiring: releases.map(historyHash),
        isWriter: ({ isUndeclared }) => isUndeclared && isLeader(),
      }
    }
    this.#undeclaredSince = undefined
    const stages = (agreement.isNewest ? this.kind.difference() : []).map(stage => permittedChanges(agreement, stage))
    if (agreement.isUndeclared && stages.every(stage => stage.length === 0)) this.#hasDeclared = false
    const retiring = stages.flat().flatMap(change => (change.op === 'delete' ? historyHash(change) : []))
    const isAgreed = agreement.isNewest && agreement.conflicting.length + agreement.abstaining.length === 0
    if (isAgreed && retiring.length === 0) files?.forgetPrevious()
    const deadlineOf = this.quiet.deadlines(retiring)
    // After a requested reload, this server applies the deletions itself, because the writer would wait for its quiet
    // period. Changes that only record a location are left to the writer, whose files may have other paths.
    const replacesWriter = !agreement.isWriter && this.quiet.isReloaded && retiring.length > 0
    const guarded = (change: Change): Change | [] => {
      if (change.op === 'record' && replacesWriter) return []
      if (change.op !== 'delete') return holdIfRetired(change, section, catalog, dissent)
      if (!this.loop.hasPassed(deadlineOf(historyHash(change)))) return []
      if (!isComplete()) return { ...change, command: () => ({ rejection: incompleteFiles }) }
      return files?.mayBeMissing(change.location) === true ? orphaning(change) : change
    }
    return {
      stages: stages.map(stage => stage.flatMap(guarded)),
      dissent,
      retiring,
      isWriter: ({ isWriter, isNewest }) => isWriter || (isNewest && replacesWriter),
    }
  }

  /** Turns declared objects into ordinary ones, since nothing could ever change them otherwise. */
  #releases(): readonly Change[] {
    const { catalog, clock } = this.#deps
    const changes = typesOf(this.kind.section).flatMap(kind =>
      Array.from(catalog.origins.ids(kind), (name): Change => ({
        op: 'record',
        kind,
        name,
        location: '',
        command: orphanObject(kind, name),
      })),
    )
    this.#undeclaredSince = changes.length === 0 ? undefined : (this.#undeclaredSince ?? clock.monotonic())
    if (this.#undeclaredSince === undefined) return []
    this.#log.releasing(changes.length)
    return this.loop.hasPassed(this.#undeclaredSince + releaseAfterMs) ? changes : []
  }

  async #apply(work: Work): Promise<boolean> {
    const { catalog, clock } = this.#deps
    const isWriter = (state: CatalogReads): boolean => !this.loop.isClosed && work.isWriter(this.#agreement(state))
    let rejected: readonly Failure[] = []
    const unwritten: Change[] = []
    const servers = work.dissent?.servers ?? []
    this.#held = work.stages.flat().flatMap(change => (change.isHeld === true ? heldFailure(change, servers) : []))
    if (this.#held.length > 0) this.#log.held(this.#held.length, servers)
    for (const stage of work.stages) {
      const planned = await planChanges(
        stage.filter(({ isHeld }) => isHeld !== true),
        catalog,
      )
      rejected = rejected.concat(planned.rejected.map(({ change, error }) => failureOf(change, error)))
      for (const changes of planned.transactions) {
        if (isWriter(catalog)) rejected = rejected.concat(await this.#write(changes, isWriter))
        if (!isWriter(catalog)) unwritten.push(...changes.filter(({ op }) => op === 'create' || op === 'update'))
      }
    }
    this.#unwrittenSince = unwritten.length === 0 ? undefined : (this.#unwrittenSince ?? clock.monotonic())
    const isOverdue = this.#unwrittenSince !== undefined && this.loop.hasPassed(this.#unwrittenSince + writerTimeoutMs)
    this.#rejected = isOverdue ? rejected.concat(unwritten.map(change => failureOf(change, notWritten))) : rejected
    if (rejected.length > 0) this.loop.repeatIn(retryMs.rejected)
    return unwritten.length === 0 || isOverdue
  }

  /** Applies changes in one transaction, or in several if the store finds it too large. Returns those that failed. */
  async #write(changes: readonly Change[], isWriter: (state: CatalogReads) => boolean): Promise<readonly Failure[]> {
    const whileWriter = (state: CatalogReads) => together(isWriter(state) ? changes : [])(state)
    try {
      const { result } = await this.#deps.catalog.execute(
        unlessDigestsChange(this.kind.section, whileWriter),
        declaredCause(changes),
      )
      const written = result.filter(({ isRelease }) => isRelease !== true)
      this.#log.written(written)
      if (written.length < result.length) this.#log.released(result.length - written.length)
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
}

/** Turns a deletion into the end of the declaration alone. */
const orphaning = (change: Change): Change => ({
  ...change,
  command: orphanObject(change.kind as DeclaredType, change.id ?? change.name),
})

function hasObjects({ origins, aclOrigins }: CatalogReads, section: DeclaredSection): boolean {
  if (section === 'acl.declared') return aclOrigins.all().length > 0
  return typesOf(section).some(type => origins.ids(type)[Symbol.iterator]().next().done !== true)
}

/** For a write that must not keep a full store from accepting deletions. */
async function unlessFull(write: Promise<unknown>): Promise<void> {
  await write.catch((error: unknown) => {
    if (!hasCode(error, /^STORE_FULL$/)) throw error
  })
}

const heldFailure = ({ kind, name, location }: Change, servers: readonly string[]): Failure => ({
  code: 'declared-conflict',
  kind,
  name,
  location,
  cause: `writing it may restore something that was removed, so the write waits for the same files on ${servers.join(', ')}`,
  remedy: 'give all servers the same files',
})

const incompleteFiles = new MusterError('DECLARED_HELD', 'it is not deleted while a config file cannot be loaded', {
  hint: 'correct or remove the file that "muster validate" reports',
})

const notWritten = new MusterError('DECLARED_UNWRITTEN', 'the server that should write it has not done so', {
  hint: 'run "muster doctor" on the other servers',
})

const hasCode = (error: unknown, code: RegExp): boolean => error instanceof MusterError && code.test(error.code)

const failureOf = ({ kind, name, location }: Change, error: unknown): Failure => ({
  code: 'declared-rejected',
  kind,
  name,
  location,
  cause: errorMessage(error),
  remedy: (error instanceof MusterError ? error.hint : undefined) ?? 'correct the declaration',
})
