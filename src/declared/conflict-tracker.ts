import { publishDigest } from '../catalog/index.js'
import { conflictOf, type Agreement, type Conflict } from './agreement.js'
import type { DeclaredEntry, DeclaredKind, KindDeps, Subject } from './kind.js'
import { firstDifference, outlineOf, parseOutline, sortedEntries, type Outline } from './outline.js'
import type { RoundLoop } from './round-loop.js'

/** Files that differ are reported after this long, since they do not reach all servers at the same moment. */
const conflictReportDelayMs = 3000
/** Files that differ are compared entry by entry after this long, so that the result is ready for the report. */
const compareAfterMs = 1000

/** The first entry that differs. `server` names the server that its location refers to; undefined means this server. */
export type FirstDifference = Subject & { readonly server: string | undefined }

export interface LastingConflict extends Conflict {
  /** Unix milliseconds. */
  readonly since: number
  readonly first?: FirstDifference | undefined
}

/** Tracks how the files of the servers differ in one section, and since when. */
export class ConflictTracker {
  readonly #kind: DeclaredKind
  readonly #deps: Pick<KindDeps, 'catalog' | 'server' | 'clock'>
  readonly #loop: Pick<RoundLoop, 'hasPassed'>
  #conflict: LastingConflict | undefined
  /** Monotonic milliseconds. */
  #seenAt = 0
  #sorted: { readonly digest: string; readonly entries: readonly DeclaredEntry[] } | undefined
  #first: FirstDifference | undefined

  constructor(
    kind: DeclaredKind,
    deps: Pick<KindDeps, 'catalog' | 'server' | 'clock'>,
    loop: Pick<RoundLoop, 'hasPassed'>,
  ) {
    this.#kind = kind
    this.#deps = deps
    this.#loop = loop
  }

  /** How the files differ, if they have for at least `ms`. */
  lasting(ms = conflictReportDelayMs): LastingConflict | undefined {
    const hasLasted = this.#deps.clock.monotonic() - this.#seenAt >= ms
    return this.#conflict !== undefined && hasLasted ? { ...this.#conflict, first: this.#first } : undefined
  }

  /** Returns the conflict if it is to be reported. */
  observe(agreement: Agreement): Conflict | undefined {
    const found = conflictOf(agreement, this.#kind)
    const { clock } = this.#deps
    if (this.#conflict === undefined) this.#seenAt = clock.monotonic()
    this.#conflict = found && { ...found, since: this.#conflict?.since ?? clock.now() }
    return found !== undefined && this.#loop.hasPassed(this.#seenAt + conflictReportDelayMs) ? found : undefined
  }

  /** Takes the next step toward the first entry that differs, or withdraws the outline once the files agree. */
  async compare(): Promise<void> {
    const { catalog, server } = this.#deps
    const section = `${this.#kind.section}:outline` as const
    const isDue = this.#conflict !== undefined && this.#loop.hasPassed(this.#seenAt + compareAfterMs)
    const others = isDue ? this.#otherOutlines() : []
    const own = isDue ? this.#outline(others) : undefined
    const found = own && firstDifference<Outline & { readonly server?: string }>(own, others)
    this.#first = found && { ...found.entry, server: found.server }
    if (own === undefined) this.#sorted = undefined
    const json = own === undefined ? '' : JSON.stringify(own)
    if (json !== (catalog.digests.get(section, server)?.digest ?? ''))
      await catalog.execute(publishDigest(section, server, json))
  }

  #outline(others: readonly Outline[]): Outline {
    const digest = this.#kind.digest()
    if (this.#sorted?.digest !== digest) this.#sorted = { digest, entries: sortedEntries(this.#kind.entries()) }
    return outlineOf(digest, this.#sorted.entries, others)
  }

  /** The outlines that describe the current files of the other live servers. */
  #otherOutlines(): readonly (Outline & { readonly server: string })[] {
    const { catalog, server: self } = this.#deps
    const { section } = this.#kind
    return catalog.digests.of(`${section}:outline`).flatMap(({ server, digest: json }) => {
      const member = catalog.members.get(server)
      const outline = parseOutline(json)
      if (server === self.toLowerCase() || member?.state !== 'alive') return []
      const digest = catalog.digests.get(section, server)?.digest ?? ''
      return outline?.digest === digest ? { ...outline, server: member.info.name } : []
    })
  }
}
