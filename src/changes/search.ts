import { evictOldest } from '../lib/data/evict-oldest.js'
import type { ChangeEntry } from '../model/changes.js'
import { linesOf, parseEntry, periodOf } from './entry.js'
import type { TakeTurn } from './search-turns.js'
import type { ChangeStorage, LogFile, Position } from './storage.js'

/** Times are Unix milliseconds. */
export interface FileQuery {
  readonly since: number
  readonly until: number
  /** Returns how far the reader has got in the entries of the server that recorded a file. */
  readonly after: (file: LogFile) => Position | undefined
  /** The search of a server's files ends when it has found more entries than this. */
  readonly limit: number
  /** Returns false for a line that need not be parsed. */
  readonly mayMatch: (line: string) => boolean
  readonly matches: (entry: ChangeEntry) => boolean
  readonly takeTurn: TakeTurn
  readonly isOutOfTime: () => boolean
}

export interface SearchResult {
  /** For each server, this one first: the entries in the order in which it wrote them. */
  readonly lists: readonly (readonly ChangeEntry[])[]
  /** The entries in files that were started after `until`, such as a gap that reaches back. */
  readonly late: readonly ChangeEntry[]
  /** If the time ran out: before when the entries were not searched, or that only late entries may be missing. */
  readonly unsearched: number | 'late' | undefined
}

const maxKnownFiles = 1000
/** A file system may round the time of a file, or have a clock of its own. */
const fileTimeSlackMs = 60_000

/** Searches the files of a change log, from the newest entry back. */
export class FileSearch {
  readonly #storage: ChangeStorage
  /** For each file that has been read for late entries: the earliest time that its first `size` bytes concern. */
  readonly #earliest = new Map<string, { readonly size: number; readonly time: number }>()

  constructor(storage: ChangeStorage) {
    this.#storage = storage
  }

  /** @param files oldest first */
  async run(files: readonly LogFile[], query: FileQuery): Promise<SearchResult> {
    const { since, until, after, limit } = query
    const relevant = files.filter(
      file => file.modifiedAt + fileTimeSlackMs >= since && file.id >= (after(file)?.file ?? 0),
    )
    const remaining = relevant.filter(({ id }) => id <= until)
    const lists = new Map<string | undefined, ChangeEntry[]>([[undefined, []]])
    let late: readonly ChangeEntry[] = []
    const result = (unsearched?: SearchResult['unsearched']): SearchResult => ({
      lists: [...lists.values()].map(found => found.reverse()),
      late,
      unsearched,
    })
    for (let file = remaining.pop(); file !== undefined; file = remaining.pop()) {
      const found = lists.get(file.copyOf) ?? []
      lists.set(file.copyOf, found)
      const { stoppedAt } = found.length > limit ? {} : await this.#read(file, 0, query, found)
      const others = remaining.filter(({ copyOf }) => copyOf !== file.copyOf).map(({ modifiedAt }) => modifiedAt)
      if (stoppedAt !== undefined) return result(Math.min(until, Math.max(stoppedAt, ...others)))
    }
    for (const file of relevant.filter(({ id }) => id > until)) {
      const found: ChangeEntry[] = []
      const isComplete = late.length > limit || (await this.#readLate(file, query, found))
      late = late.concat(found.reverse())
      if (!isComplete) return result('late')
    }
    return result()
  }

  /** Reads only the part of a file that is not known to be later than the query. Returns false if time ran out. */
  async #readLate(file: LogFile, query: FileQuery, found: ChangeEntry[]): Promise<boolean> {
    const key = `${file.copyOf ?? ''} ${file.id}`
    const known = this.#earliest.get(key)
    const skipped = known !== undefined && known.time > query.until ? known : { size: 0, time: Infinity }
    const { stoppedAt, earliest, end = skipped.size } = await this.#read(file, skipped.size, query, found)
    if (earliest !== undefined && query.after(file) === undefined)
      evictOldest(this.#earliest.set(key, { size: end, time: Math.min(earliest, skipped.time) }), maxKnownFiles)
    return stoppedAt === undefined
  }

  /** Adds the matches to `found`, newest first. Returns `earliest` if it has read all lines after the offset `from`. */
  async #read(
    file: LogFile,
    from: number,
    { since, until, after, limit, mayMatch, matches, takeTurn, isOutOfTime }: FileQuery,
    found: ChangeEntry[],
  ): Promise<{ readonly stoppedAt?: number; readonly earliest?: number; readonly end?: number | undefined }> {
    const position = after(file)
    const start = Math.max(from, file.id === position?.file ? position.offset : 0)
    let earliest = Infinity
    let end: number | undefined
    for await (const chunk of this.#storage.readBackward(file, start, takeTurn)) {
      if (isOutOfTime()) return { stoppedAt: writtenAt(linesOf(chunk.bytes)) ?? file.modifiedAt }
      const period = periodOf(chunk.bytes)
      end ??= chunk.end
      earliest = Math.min(earliest, period.from)
      if (period.from > until || period.to < since) continue
      for (const line of linesOf(chunk.bytes).toReversed()) {
        const entry = mayMatch(line) ? parseEntry(line) : undefined
        if (entry !== undefined && matches(entry) && found.push(entry) > limit) return {}
      }
    }
    return { earliest, end }
  }
}

/** When the last of some lines was written. A summary has an earlier time. */
function writtenAt(lines: readonly string[]): number | undefined {
  const last = lines.map(parseEntry).findLast(entry => entry !== undefined && entry.Skipped === undefined)
  return Date.parse(last?.Time ?? '') || undefined
}
