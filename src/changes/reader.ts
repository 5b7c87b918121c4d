import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { compareText } from '../lib/text/text-order.js'
import { entryKey, type ChangeEntry } from '../model/changes.js'
import type { ChangeLog } from './change-log.js'
import { gapEntry } from './entry.js'
import { mergeEntries } from './merge.js'
import { endOfLines } from './read-backward.js'
import { SearchTurns, type TakeTurn } from './search-turns.js'
import { FileSearch, type FileQuery, type SearchResult } from './search.js'
import { fileShare, isOwn, totalSize, type ChangeStorage, type LogFile, type Position } from './storage.js'
import type { ChangeCopier } from './copies/copier.js'

export interface ChangeReaderDeps {
  readonly storage: ChangeStorage
  readonly changeLog: Pick<ChangeLog, 'settings' | 'flush' | 'unwritten'>
  /** Absent on a server without other servers. */
  readonly copier?: Pick<ChangeCopier, 'served'> | undefined
  /** This server's node name. */
  readonly server: string
  readonly clock: Clock
}

export interface ChangeQuery extends Omit<FileQuery, 'takeTurn' | 'isOutOfTime'> {
  /** Callers get equal shares of the disk. */
  readonly caller: string
  /** After this many milliseconds, the result has the entries found so far, and a gap for the rest. */
  readonly timeout: number
  /** Whether to include the copies of files that their own server cannot search. Not together with `after`. */
  readonly withCopies: boolean
}

/** The newest entries that match, oldest first. */
export interface ChangePage {
  readonly entries: readonly ChangeEntry[]
  readonly isTruncated: boolean
  /** Where to continue in order to get only later entries. */
  readonly end: Position
}

/** Serves queries from a server's change log. What a result may lack appears in it as a gap. */
export class ChangeReader {
  readonly #deps: ChangeReaderDeps
  readonly #turns: SearchTurns
  readonly #search: FileSearch

  constructor(deps: ChangeReaderDeps) {
    this.#deps = deps
    this.#turns = new SearchTurns(deps.clock)
    this.#search = new FileSearch(deps.storage)
  }

  /** @throws MusterError CHANGES_BUSY (429), or the storage's error */
  readonly read = async (query: ChangeQuery, signal: AbortSignalLike): Promise<ChangePage> => {
    const { changeLog, clock } = this.#deps
    if (!changeLog.settings.enabled) {
      const gap = this.#gap(clock.now(), 'change_log.enabled is false on this server')
      return { entries: query.after === undefined ? [gap] : [], isTruncated: false, end: { file: 0, offset: 0 } }
    }
    const since = Math.max(query.since, clock.now() - changeLog.settings.maxAge)
    const matches = (entry: ChangeEntry): boolean =>
      Date.parse(entry.Time) >= since && Date.parse(entry.Since ?? entry.Time) <= query.until && query.matches(entry)
    const deadline = clock.monotonic() + query.timeout
    const isOutOfTime = (): boolean => signal.aborted || clock.monotonic() > deadline
    return this.#turns.run(query.caller, query.limit, takeTurn =>
      this.#read({ ...query, since, matches, takeTurn, isOutOfTime }),
    )
  }

  async #read(query: ChangeQuery & FileQuery): Promise<ChangePage> {
    const { storage, changeLog, copier } = this.#deps
    const { after, limit, matches, takeTurn } = query
    await changeLog.flush()
    const all = await takeTurn(() => storage.list())
    const { files, end } = await this.#withEnd(all.filter(isOwn), after, takeTurn)
    const copies = query.withCopies && copier && !all.every(isOwn) ? await copier.served(all) : []
    const { lists, late, unsearched } = await this.#search.run(
      [...files, ...copies].sort((a, b) => a.id - b.id),
      query,
    )
    // A reader that follows the log gets these when they are written.
    const unwritten = after === undefined ? changeLog.unwritten().filter(matches) : []
    const isSummary = ({ Skipped }: ChangeEntry): boolean => Skipped !== undefined
    const [own = [], ...others] = lists.map(list => list.filter(entry => !isSummary(entry)))
    // A server that was removed and has returned may have its summaries both in its own files and in a copy.
    const distinct = new Map(
      [...lists.flat().filter(isSummary), ...late, ...unwritten].map(one => [entryKey(one), one]),
    )
    const entries = mergeEntries([
      unsearched === undefined ? [] : [this.#timeoutGap(unsearched, query)],
      [...(unsearched === undefined ? this.#deletedGap(all, query) : []), ...own],
      ...others,
      [...distinct.values()].sort((a, b) => compareText(a.Time, b.Time)),
    ])
    return { entries: entries.slice(-limit), isTruncated: entries.length > limit, end }
  }

  /** Cuts the newest file after its last complete line, since a write may be in progress. */
  async #withEnd(files: readonly LogFile[], after: Position | undefined, takeTurn: TakeTurn) {
    const newest = files.at(-1)
    if (newest === undefined) return { files, end: { file: 0, offset: 0 } }
    const size = await endOfLines(this.#deps.storage, newest, newest.id === after?.file ? after.offset : 0, takeTurn)
    return { files: files.with(-1, { ...newest, size }), end: { file: newest.id, offset: size } }
  }

  /** Returns a gap if the query needs files that were deleted for their size. */
  #deletedGap(files: readonly LogFile[], { since, after }: FileQuery): readonly ChangeEntry[] {
    const isFull = totalSize(files) > this.#deps.changeLog.settings.maxBytes * (1 - 2 * fileShare)
    const oldest = Math.min(...files.map(file => (isOwn(file) ? file.id : file.modifiedAt)))
    const isNeeded = isFull && oldest > since && (after === undefined || (after.file > 0 && oldest > after.file))
    return isNeeded ? [this.#gap(oldest, 'earlier changes were deleted because of change_log.max_bytes')] : []
  }

  #timeoutGap(unsearched: NonNullable<SearchResult['unsearched']>, { until }: FileQuery): ChangeEntry {
    const time = unsearched === 'late' ? until : Math.min(unsearched, this.#deps.clock.now())
    const rest =
      unsearched === 'late'
        ? 'it may lack gaps and summaries that were recorded later; run it again'
        : `for earlier changes, search again with -until ${new Date(time).toISOString()}`
    return { ...this.#gap(time, `the search ran out of time; ${rest}`), TimedOut: true }
  }

  #gap(until: number, reason: string): ChangeEntry {
    return gapEntry(this.#deps.server, 0, until, reason)
  }
}
