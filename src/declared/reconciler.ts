/*
 * Invariant: an object is deleted only if no server may still declare it, and files that another server has replaced
 * never undo the newer ones. Where that is in doubt, the object stays and the doubt is reported.
 *
 * A round publishes the digest of this server's files, finds their `FilesState` among all digests, and gives the
 * changes which that state permits to `change-writer.ts`. ACL objects are the exception: the leader's files apply at
 * once, whatever the other servers declare.
 */

import { extendHistory, orphanObject, publishDigest, withdrawDigest, type CatalogReads } from '../catalog/index.js'
import { errorMessage, MusterError, errorCode } from '../lib/errors.js'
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
import { ChangeWriter, type Work } from './change-writer.js'

/** How long objects stay read-only when no server declares their kind, as after a restore into another cluster. */
const releaseAfterMs = 10_000
const retryStoreMs = 1000

export interface ReconcilerDeps extends KindDeps {
  readonly isLeader: () => boolean
  /** False if a file that may have declared objects has lost its last valid version. */
  readonly isComplete: () => boolean
  /** Undefined for a section that has no keys, queries or nodes. */
  readonly filesOf: (section: DeclaredSection) => DeclaringFiles | undefined
}

/** What a round does, and the history hashes of the objects that leave the files. */
type RoundWork = Work & { readonly retiring: readonly bigint[] }

/**
 * How this server's files relate to those of the others. It decides what a round may do.
 *
 * - `undeclared`: no server declares anything, but the files may only be missing. The objects stay, and become ordinary
 *   ones after a while.
 * - `outdated`: another server has received other files more recently. This server changes nothing.
 * - `disputed`: this server has the newest files, but another one lacks them. Nothing is deleted.
 * - `agreed`: all servers have these files. The whole difference is applied.
 */
type FilesState = 'undeclared' | 'outdated' | 'disputed' | 'agreed'

function filesState(agreement: Agreement, hasDeclared: boolean): FilesState {
  const { isUndeclared, isNewest, conflicting, abstaining } = agreement
  // A server that has never declared anything may just lack its files.
  if (isUndeclared && (!hasDeclared || abstaining.length > 0)) return 'undeclared'
  if (!isNewest) return 'outdated'
  return conflicting.length + abstaining.length > 0 ? 'disputed' : 'agreed'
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
  readonly #writer: ChangeWriter
  #orphans = noOrphans
  /** `settled` from the first round on that has left nothing to do. */
  #phase: 'starting' | 'settled' = 'starting'
  /** Whether the last round has found objects that the files no longer declare. */
  #hasRetiring = false
  /** Whether, at any time since this process started, its files were free of conflicts or the cluster was new. */
  #isConfirmed = false
  /** Whether this server's files have declared objects that may still be in the catalog. */
  #hasDeclared = false
  /** Since when the files have been `undeclared` while objects remain, in monotonic milliseconds. */
  #undeclaredSince: number | undefined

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
    this.#writer = new ChangeWriter(this.kind.section, deps, this.loop, this.#log)
  }

  /** Whether the declarations have been written at least once, apart from those that could not be written. */
  get hasSettled(): boolean {
    return this.#phase === 'settled'
  }

  /** Whether the current declarations are written, apart from the {@link failures}, and no deletion waits. */
  get isApplied(): boolean {
    return this.loop.isCurrent && !this.#hasRetiring
  }

  get failures(): readonly Failure[] {
    return [...(this.kind.failures?.() ?? []), ...this.#writer.rejected, ...this.#writer.held]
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
      if (isComplete) this.#phase = 'settled'
      return isComplete
    } catch (error) {
      this.loop.repeatIn(retryStoreMs)
      if (errorCode(error)?.endsWith('_CLOSED') !== true) this.#log.retrying(errorMessage(error))
      return false
    } finally {
      this.#log.failures([...(this.kind.failures?.() ?? []), ...this.#writer.rejected])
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
    const isComplete = await this.#writer.apply({ stages, dissent, isWriter: isLeader })
    await this.#publish(digest)
    return isComplete
  }

  async #followAgreement(): Promise<boolean> {
    const { catalog, clock, server, filesOf } = this.#deps
    const digest = this.kind.digest()
    const files = filesOf(this.kind.section)
    const published = catalog.digests.get(this.kind.section, server)?.digest
    this.#hasDeclared ||= digest !== '' || (published !== undefined && files?.provesRemoval === true)
    const hasLostFiles =
      files !== undefined && !this.#hasDeclared && published !== undefined && (published !== '' || files.lacksFiles)
    // An empty digest would let the other servers delete the objects of the files that this server has lost.
    if (hasLostFiles) await catalog.execute(withdrawDigest(this.kind.section, server))
    const agreement = await this.#publish(digest)
    // The files have changed meanwhile, which has requested another round.
    if (this.kind.digest() !== digest) return false
    const ofOthers = catalog.digests.all().filter(record => record.server !== server.toLowerCase())
    this.quiet.observe(digest, Math.max(0, ...ofOthers.map(({ modified }) => modified)))
    const started = clock.monotonic()
    const dissent = this.#dissent(digest)
    const state = filesState(agreement, this.#hasDeclared)
    const work = state === 'undeclared' ? this.#workOfUndeclared() : this.#workOfFiles(state, agreement, dissent)
    this.loop.charge(clock.monotonic() - started)
    this.#hasRetiring = work.retiring.length > 0
    await this.#remember(work.retiring)
    return this.#writer.apply(work)
  }

  async #publish(digest: string): Promise<Agreement> {
    const { catalog, server } = this.#deps
    const { section } = this.kind
    // Until the declarations have settled, even an unchanged digest is published. The command brings this server's copy
    // of the catalog up to date before the digests in it are compared.
    if (digest !== (catalog.digests.get(section, server)?.digest ?? '') || (digest !== '' && !this.hasSettled))
      await catalog.execute(publishDigest(section, server, digest))
    const agreement = agreementOf(serverFiles(catalog, section, server))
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

  #workOfUndeclared(): RoundWork {
    const { catalog, isLeader, isComplete, filesOf } = this.#deps
    const { section } = this.kind
    const releases = isComplete() ? this.#releases() : []
    if (!hasObjects(catalog, section)) filesOf(section)?.forgetPrevious()
    return {
      stages: [releases],
      retiring: releases.map(historyHash),
      isWriter: ({ isUndeclared }) => isUndeclared && isLeader(),
    }
  }

  /** The part of the difference between the files and the catalog that the writer may apply now. */
  #workOfFiles(state: FilesState, agreement: Agreement, dissent: Dissent | undefined): RoundWork {
    const { catalog, filesOf } = this.#deps
    const { section } = this.kind
    this.#undeclaredSince = undefined
    const stages = state === 'outdated' ? [] : this.kind.difference().map(stage => permittedChanges(agreement, stage))
    if (agreement.isUndeclared && stages.every(stage => stage.length === 0)) this.#hasDeclared = false
    const deletions = stages.flat().filter(({ op }) => op === 'delete')
    const retiring = deletions.map(historyHash)
    if (state === 'agreed' && retiring.length === 0) filesOf(section)?.forgetPrevious()
    const deadlineOf = this.quiet.deadlines(retiring)
    // After a requested reload, this server applies the deletions itself, because the writer would wait for its quiet
    // period. Changes that only record a location are left to the writer, whose files may have other paths.
    const replacesWriter = !agreement.isWriter && this.quiet.isReloaded && retiring.length > 0
    const guarded = (change: Change): Change | [] => {
      if (change.op === 'delete') return this.#guardedDeletion(change, deadlineOf(historyHash(change)))
      return change.op === 'record' && replacesWriter ? [] : holdIfRetired(change, section, catalog, dissent)
    }
    return {
      stages: stages.map(stage => stage.flatMap(guarded)),
      dissent,
      retiring,
      isWriter: ({ isWriter, isNewest }) => isWriter || (isNewest && replacesWriter),
    }
  }

  /**
   * A deletion waits for the end of its quiet period. It is then rejected while a config file cannot be loaded, and
   * leaves an orphan if the file of the object may only be missing.
   */
  #guardedDeletion(change: Change, deadline: number): Change | [] {
    const { isComplete, filesOf } = this.#deps
    if (!this.loop.hasPassed(deadline)) return []
    if (!isComplete()) return { ...change, command: () => ({ rejection: incompleteFiles }) }
    return filesOf(this.kind.section)?.mayBeMissing(change.location) === true ? orphaning(change) : change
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
    if (errorCode(error) !== 'STORE_FULL') throw error
  })
}

const incompleteFiles = new MusterError('DECLARED_HELD', 'it is not deleted while a config file cannot be loaded', {
  hint: 'correct or remove the file that "muster validate" reports',
})
