import { revision } from '../../store/index.js'
import type { DraftReads, KeyDraft } from '../commands/kv/key-draft.js'
import { acquireKv, releaseKv } from '../commands/kv/kv-lock.js'
import { casKv, deleteCasKv, deleteKv, deleteTreeKv, setKv } from '../commands/kv/kv-write.js'
import { assertKvKey, kvKey, prefixRange } from '../keys.js'
import type { KvEntry } from '../kv/types.js'
import { failure, invalidOp, quoted } from './failure.js'
import type { KvOp, TxnResult } from './types.js'

/** Computes an operation's results once its writes are readable. */
export type ResultsAfterWrite = (state: DraftReads) => readonly TxnResult[]

const none: ResultsAfterWrite = () => []

const neverWritten = { value: Buffer.alloc(0), session: '', lockIndex: 0, created: revision(0), modified: revision(0) }

const kvReadVerbs: ReadonlySet<string> = new Set([
  'get',
  'get-or-empty',
  'get-tree',
  'check-index',
  'check-session',
  'check-not-exists',
])
export const kvWriteVerbs: ReadonlySet<string> = new Set([
  'set',
  'cas',
  'lock',
  'unlock',
  'delete',
  'delete-tree',
  'delete-cas',
])

/**
 * Adds a KV operation to a draft.
 * @throws MusterError if it fails
 */
export function runKvOp(draft: KeyDraft, op: KvOp): ResultsAfterWrite {
  assertValidKvOp(op)
  return kvReadVerbs.has(op.verb) ? read(draft, op) : write(draft, op)
}

/** @throws MusterError if the verb or the key is invalid */
export function assertValidKvOp({ verb, data: { key } }: KvOp): void {
  if (key === '' && verb !== 'delete-tree') throw invalidOp('Must provide key')
  if (!kvReadVerbs.has(verb) && !kvWriteVerbs.has(verb)) throw failure(`unknown KV verb ${quoted(verb)}`)
  assertKvKey(key)
}

function write(draft: KeyDraft, { verb, data, index, session }: KvOp): ResultsAfterWrite {
  const { key } = data
  const written: ResultsAfterWrite = state => kvResults(state.kv.get(key), false)
  switch (verb) {
    case 'set':
      setKv(draft, data)
      return written
    case 'cas':
      if (!casKv(draft, data, index)) throw failure(`failed to set key ${quoted(key)}, index is stale`)
      return written
    case 'lock': {
      const outcome = acquireKv(draft, data, session)
      if (outcome === 'delayed') throw invalidOp(`failed to lock key ${quoted(key)} due to lock delay`)
      if (outcome === 'held by another') throw failure(`failed to lock key ${quoted(key)}, lock is already held`)
      return written
    }
    case 'unlock':
      if (!releaseKv(draft, data, session))
        throw failure(`failed to unlock key ${quoted(key)}, lock isn't held, or is held by another session`)
      return written
    case 'delete-tree':
      deleteTreeKv(draft, key)
      return none
    case 'delete-cas':
      if (!deleteCasKv(draft, key, index)) throw failure(`failed to delete key ${quoted(key)}, index is stale`)
      return none
    default:
      deleteKv(draft, key)
      return none
  }
}

function read(draft: KeyDraft, { verb, data, index, session }: KvOp): ResultsAfterWrite {
  const { key } = data
  if (verb === 'get-tree') {
    const entries = [...draft.state.kv.below(key)]
    // Both conditions are needed: the range condition detects added and changed keys, and the per-key conditions detect
    // deletions.
    draft.requireNoWrites(prefixRange(kvKey(key)))
    for (const entry of entries) draft.requireUnchanged(kvKey(entry.key), entry.modified)
    return () => entries.flatMap(entry => kvResults(entry, true))
  }
  const entry = draft.state.kv.get(key)
  draft.requireUnchanged(kvKey(key), entry?.modified)
  if (verb === 'get-or-empty') return () => kvResults(entry ?? { ...data, ...neverWritten }, true)
  if (verb === 'check-not-exists') {
    if (entry !== undefined) throw failure(`key ${quoted(key)} exists`)
    return none
  }
  if (entry === undefined) {
    const attempt =
      verb === 'check-index' ? 'failed to check index, ' : verb === 'check-session' ? 'failed to check session, ' : ''
    throw failure(`${attempt}key ${quoted(key)} doesn't exist`)
  }
  if (verb === 'check-index' && entry.modified !== index) {
    throw failure(
      `failed index check for key ${quoted(key)}, current modify index ${Math.max(0, entry.modified)} != ${index}`,
    )
  }
  if (verb === 'check-session' && entry.session !== session.toLowerCase()) {
    throw failure(
      `failed session check for key ${quoted(key)}, current session ${quoted(entry.session)} != ${quoted(session)}`,
    )
  }
  return () => kvResults(entry, verb === 'get')
}

const kvResults = (entry: KvEntry | undefined, withValue: boolean): readonly TxnResult[] =>
  entry === undefined ? [] : [{ kind: 'kv', entry, withValue }]
