import type { Clock } from '../lib/async/clock.js'
import type { AbortSignalLike } from '../lib/async/light-signal.js'
import { compareText } from '../lib/text/text-order.js'
import type { ChangeEntry } from '../model/changes.js'
import type { ChangeLog } from './change-log.js'
import { entryKey, gapEntry } from './entry.js'
import { mergeEntries } from './merge.js'
import { cursorAt, mergeCursors, positionsIn } from './cursor.js'
import { endOfLines } from './read-backward.js'
import { SearchTurns } from './search-turns.js'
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
  readonly nodeId: string
  readonly clock: Clock
}

export interface ChangeQuery extends Omit<FileQuery, 'after' | 'takeTurn' | 'isOutOfTime'> {
  /** That of an earlier page, in order to get only later entries; or ''. */
  readonly cursor: string
  /** Callers get equal shares of the disk. */
  readonly caller: string
  /** After this many milliseconds, the result has the entries found so far, and a gap for the rest. */
  readonly timeout: number
  /** Whether to include the copies of files that their own server cannot search. */
  readonly withCopies: boolean
}

/** The newest entries that match, oldest first. */
export interface ChangePage {
  readonly entries: readonly ChangeEntry[]
  readonly isTruncated: boolean
  readonly cursor: string
}

const start: Position = { file: 0, offset: 0 }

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
    const { changeLog, nodeId, clock } = this.#deps
    const positionOf = positionsIn(query.cursor)
    const after = ({ copyOf = nodeId }: LogFile): Position | undefined => positionOf(copyOf)
    if (!changeLog.settings.enabled) {
      const gap = this.#gap(clock.now(), 'change_log.enabled is false on this server')
      return {
        entries: positionOf(nodeId) === undefined ? [gap] : [],
        isTruncated: false,
        cursor: cursorAt(nodeId, start),
      }
    }
    const since = Math.max(query.since, clock.now() - changeLog.settings.maxAge)
    const matches = (entry: ChangeEntry): boolean =>
      Date.parse(entry.Time) >= since && Date.parse(entry.Since ?? entry.Time) <= query.until && query.matches(entry)
    const deadline = clock.monotonic() + query.timeout
    const isOutOfTime = (): boolean => signal.aborted || clock.monotonic() > deadline
    return this.#turns.run(query.caller, query.limit, takeTurn =>
      this.#read({ ...query, since, after, matches, takeTurn, isOutOfTime }, positionOf(nodeId)),
    )
  }

  async #read(query: ChangeQuery & FileQuery, ownPosition: Position | undefined): Promise<ChangePage> {
    const { storage, changeLog, copier } = this.#deps
    const { since, limit, matches, takeTurn } = query
    await changeLog.flush()
    const all = await takeTurn(() => storage.list())
    const copies = query.withCopies && copier && !all.every(isOwn) ? await copier.served(all) : []
    const { files, cursor } = await this.#withCursor([...all.filter(isOwn), ...copies], query)
    const { lists, late, unsearched } = await this.#search.run(files, query)
    // A reader that follows the log gets these when they are written.
    const unwritten = ownPosition === undefined ? changeLog.unwritten().filter(matches) : []
    const isSummary = ({ Skipped }: ChangeEntry): boolean => Skipped !== undefined
    const [own = [], ...others] = lists.map(list => list.filter(entry => !isSummary(entry)))
    // A server that was removed and has returned may have its summaries both in its own files and in a copy.
    const distinct = new Map(
      [...lists.flat().filter(isSummary), ...late, ...unwritten].map(one => [entryKey(one), one]),
    )
    const entries = mergeEntries([
      unsearched === undefined ? [] : [this.#timeoutGap(unsearched, query)],
      [...(unsearched === undefined ? this.#deletedGap(all, since, ownPosition) : []), ...own],
      ...others,
      [...distinct.values()].sort((a, b) => compareText(a.Time, b.Time)),
    ])
    return { entries: entries.slice(-limit), isTruncated: entries.length > limit, cursor }
  }

  /** Cuts each server's newest file after its last complete line, since a write may be in progress. */
  async #withCursor(all: readonly LogFile[], { after, takeTurn }: FileQuery) {
    const { storage, nodeId } = this.#deps
    const files = all.toSorted((a, b) => a.id - b.id)
    const cursors = [cursorAt(nodeId, start)]
    for (const [server, newest] of new Map(files.map(file => [file.copyOf ?? nodeId, file]))) {
      const position = after(newest)
      const size = await endOfLines(storage, newest, newest.id === position?.file ? position.offset : 0, takeTurn)
      files[files.indexOf(newest)] = { ...newest, size }
      cursors.push(cursorAt(server, { file: newest.id, offset: size }))
    }
    return { files, cursor: mergeCursors(cursors) }
  }

  /** Returns a gap if the query needs files that were deleted for their size. */
  #deletedGap(files: readonly LogFile[], since: number, after: Position | undefined): readonly ChangeEntry[] {
    const isFull = totalSize(files) > this.#deps.changeLog.settings.maxBytes * (1 - 2 * fileShare)
    const oldest = Math.min(...files.map(file => (isOwn(file) ? file.id : file.modifiedAt)))
    const isNeeded = isFull && oldest > since && (after === undefined || (after.file > 0 && oldest > after.file))
    return isNeeded ? [this.#gap(oldest, 'earlier changes were deleted because of change_log.max_bytes')] : []
  }

  #timeoutGap(unsearched: NonNullable<SearchResult['unsearched']>, { since, until }: FileQuery): ChangeEntry {
    const time = unsearched === 'late' ? Math.min(since, until) : Math.min(unsearched, this.#deps.clock.now())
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
