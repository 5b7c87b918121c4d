import { revision, type Entry, type Snapshot } from '../../store.js'
import type { Caller } from './caller.js'
import { isCompacted, refused } from './protocol/failures.js'
import type { Keyspace } from './keyspace.js'
import { MusterError } from '../../../lib/errors.js'
import { methods } from './protocol/methods.js'

/** Keys per page: enough to need few requests, but small enough for pages of large values. */
const pageSize = 2000

/** Timeout per page, which may hold hundreds of megabytes. */
const timeoutMs = 30_000

interface LoadOptions {
  readonly after?: number
  readonly at?: number
  readonly hold?: number
  /** Read the member's local state, which works without a leader. */
  readonly local?: boolean
}

/**
 * Loads the entries modified after `after` (0 for all), as of revision `at` or the latest.
 * @throws MusterError STORE_COMPACTED if `at` has been compacted
 */
export async function load(caller: Caller, keys: Keyspace, wanted: LoadOptions = {}): Promise<Snapshot> {
  for (;;) {
    try {
      return await loadOnce(caller, keys, wanted)
    } catch (fault) {
      // If the revision is compacted between two pages, restart from the first page.
      if ((wanted.at ?? 0) !== 0 || !(fault instanceof MusterError) || fault.code !== 'STORE_COMPACTED') throw fault
    }
  }
}

async function loadOnce(
  caller: Caller,
  keys: Keyspace,
  { after = 0, at = 0, hold, local = false }: LoadOptions,
): Promise<Snapshot> {
  const entries: Entry[] = []
  let { key } = keys.data
  for (let wanted = at; ;) {
    const { header, kvs, more } = await caller.ask(
      methods.range,
      {
        key,
        rangeEnd: keys.data.rangeEnd,
        limit: pageSize,
        revision: wanted,
        minModRevision: after === 0 ? 0 : after + 1,
        ...(local && { serializable: true }),
      },
      {
        needsLeader: !local,
        refuse: fault => (isCompacted(fault) ? compactedError(wanted) : refused(fault)),
        timeoutMs,
        ...(hold === undefined ? {} : { hold }),
      },
    )
    caller.sawTerm(header.raftTerm)
    for (const found of kvs) {
      const text = keys.read(found.key)
      if (text !== undefined) entries.push(keys.entry(text, found))
    }
    // Pin the remaining pages to the revision of the first.
    if (wanted === 0) wanted = header.revision
    const last = kvs.at(-1)
    if (!more || last === undefined) return { revision: revision(wanted), entries }
    key = Buffer.concat([last.key, Buffer.from([0])])
  }
}

const compactedError = (at: number): MusterError =>
  new MusterError('STORE_COMPACTED', `revision ${at} has been compacted away`)
