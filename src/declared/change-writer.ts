import { unlessDigestsChange, type CatalogReads } from '../catalog/index.js'
import { errorMessage, MusterError, errorCode } from '../lib/errors.js'
import type { DeclaredSection } from '../model/catalog/declared.js'
import { agreementOf, serverFiles, type Agreement } from './agreement.js'
import type { Change, Dissent, Failure, KindDeps } from './kind.js'
import type { ReconcilerLog } from './reconciler-log.js'
import type { RoundLoop } from './round-loop.js'
import { planChanges, together } from './transactions.js'
import { declaredCause } from './cause.js'

/** How long a server waits for the one that writes before it reports that and becomes ready anyway. */
const writerTimeoutMs = 30_000
const retryRejectedMs = 5000

/** Changes in stages, and whether this server is the one that writes them. */
export interface Work {
  readonly stages: readonly (readonly Change[])[]
  readonly dissent?: Dissent | undefined
  readonly isWriter: (agreement: Agreement) => boolean
}

/** Writes the changes of a round if this server is the writer, and otherwise waits for the one that is. */
export class ChangeWriter {
  /** The changes of the last round that were rejected, or that the writer has left undone for too long. */
  rejected: readonly Failure[] = []
  /** The changes of the last round that wait for the same files on all servers. */
  held: readonly Failure[] = []
  readonly #section: DeclaredSection
  readonly #deps: KindDeps
  readonly #loop: RoundLoop
  readonly #log: ReconcilerLog
  #unwrittenSince: number | undefined

  constructor(section: DeclaredSection, deps: KindDeps, loop: RoundLoop, log: ReconcilerLog) {
    this.#section = section
    this.#deps = deps
    this.#loop = loop
    this.#log = log
  }

  /** Resolves to whether nothing is left to wait for. */
  async apply(work: Work): Promise<boolean> {
    const { catalog, clock, server } = this.#deps
    const isWriter = (state: CatalogReads): boolean =>
      !this.#loop.isClosed && work.isWriter(agreementOf(serverFiles(state, this.#section, server)))
    let rejected: readonly Failure[] = []
    const unwritten: Change[] = []
    const servers = work.dissent?.servers ?? []
    this.held = work.stages.flat().flatMap(change => (change.isHeld === true ? heldFailure(change, servers) : []))
    if (this.held.length > 0) this.#log.held(this.held.length, servers)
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
    const isOverdue = this.#unwrittenSince !== undefined && this.#loop.hasPassed(this.#unwrittenSince + writerTimeoutMs)
    this.rejected = isOverdue ? rejected.concat(unwritten.map(change => failureOf(change, notWritten))) : rejected
    if (rejected.length > 0) this.#loop.repeatIn(retryRejectedMs)
    return unwritten.length === 0 || isOverdue
  }

  /** Applies changes in one transaction, or in several if the store finds it too large. Returns those that failed. */
  async #write(changes: readonly Change[], isWriter: (state: CatalogReads) => boolean): Promise<readonly Failure[]> {
    const whileWriter = (state: CatalogReads) => together(isWriter(state) ? changes : [])(state)
    try {
      const { result } = await this.#deps.catalog.execute(
        unlessDigestsChange(this.#section, whileWriter),
        declaredCause(changes),
      )
      const written = result.filter(({ isRelease }) => isRelease !== true)
      this.#log.written(written)
      if (written.length < result.length) this.#log.released(result.length - written.length)
      return []
    } catch (error) {
      const code = errorCode(error)
      if (code !== 'STORE_TOO_LARGE' && code !== 'STORE_FULL') throw error
      if (changes.length === 1 || code === 'STORE_FULL') return changes.map(change => failureOf(change, error))
      const half = changes.length >> 1
      return [
        ...(await this.#write(changes.slice(0, half), isWriter)),
        ...(await this.#write(changes.slice(half), isWriter)),
      ]
    }
  }
}

const heldFailure = ({ kind, name, location }: Change, servers: readonly string[]): Failure => ({
  code: 'declared-conflict',
  kind,
  name,
  location,
  cause: `writing it may restore something that was removed, so the write waits for the same files on ${servers.join(', ')}`,
  remedy: 'give all servers the same files',
})

const notWritten = new MusterError('DECLARED_UNWRITTEN', 'the server that should write it has not done so', {
  hint: 'run "muster doctor" on the other servers',
})

export const failureOf = ({ kind, name, location }: Change, error: unknown): Failure => ({
  code: 'declared-rejected',
  kind,
  name,
  location,
  cause: errorMessage(error),
  remedy: (error instanceof MusterError ? error.hint : undefined) ?? 'correct the declaration',
})
