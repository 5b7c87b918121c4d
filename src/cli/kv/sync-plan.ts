import { isTemporaryFile, listKeyFiles, unreadable, type KeySource } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import type { KvPair } from '../../api-client/kv.js'
import type { KeyWrite } from './write-batches.js'

export interface KeyChange extends KeyWrite {
  readonly op: 'add' | 'change' | 'remove'
}

interface SyncPlan {
  /** Deletions come last, so that a sync that fails midway has not removed what it did not replace. */
  readonly changes: readonly KeyChange[]
  /** The changes that are not allowed, because the key is declared or locked. */
  readonly blocked: readonly (KeyChange & { readonly reason: string })[]
}

/**
 * Returns the values of a directory's files by key.
 * @throws MusterError CLI_DATA unless all of them can be keys
 */
export async function readKeyFiles(source: KeySource): Promise<ReadonlyMap<string, Buffer>> {
  const values = new Map<string, Buffer>()
  const rejection = (reason: string): MusterError =>
    new MusterError('CLI_DATA', reason, { hint: 'nothing was written; correct it and run the command again' })
  for (const entry of listKeyFiles(source)) {
    if (entry.type === 'error') throw rejection(entry.reason)
    if (entry.type === 'directory' || (await isTemporaryFile(entry))) continue
    let value: Buffer | undefined
    try {
      value = readSmallFileBytes(entry.path, source.maxValueSize)
    } catch (error) {
      throw rejection(unreadable(entry.name, entry.path, error).reason)
    }
    if (value === undefined) throw rejection(`${entry.path} was removed while the directory was read`)
    values.set(source.prefix + entry.name, value)
  }
  return values
}

/** Returns the changes that make the stored keys equal the files. */
export function planSync(
  files: ReadonlyMap<string, Buffer>,
  stored: readonly KvPair[],
  origins: ReadonlyMap<string, string>,
): SyncPlan {
  const byKey = new Map(stored.map(pair => [pair.key, pair]))
  const changes: KeyChange[] = []
  const blocked: SyncPlan['blocked'][number][] = []
  for (const key of new Set([...[...files.keys()].sort(), ...byKey.keys()])) {
    const value = files.get(key)
    const pair = byKey.get(key)
    const origin = origins.get(key)
    if (value !== undefined && pair?.value.equals(value) === true) continue
    const op = value === undefined ? 'remove' : pair === undefined ? 'add' : 'change'
    const { flags = 0n, modifyIndex: index = 0, session = '' } = pair ?? {}
    const change: KeyChange = { op, key, flags, index, ...(value && { value }) }
    if (origin !== undefined) blocked.push({ ...change, reason: `it is declared at ${origin}` })
    else if (session !== '') blocked.push({ ...change, reason: `it is locked by the session ${session}` })
    else changes.push(change)
  }
  return { changes, blocked }
}
