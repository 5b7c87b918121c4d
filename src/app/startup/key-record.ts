import path from 'node:path'
import { replaceFileSync } from '../../lib/fs/durable-files.js'
import { writeOrRetry } from '../../lib/fs/failed-writes.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { object, oneOf, orElse, string, tryDecodeJson, type Decoded } from '../../lib/json/decoders.js'

/** What an agent records beside its keyring, to tell a changed `encrypt` from one that a rotation has outdated. */
const keyRecord = object({
  /** The public ID of the last key in `encrypt` that the agent has accepted, or ''. */
  configured: string,
  /** Whether the agent has ever been in a cluster with other members. `unknown` if the keyring is the older file. */
  members: orElse(oneOf('seen', 'never'), 'unknown'),
})
export type KeyRecord = Decoded<typeof keyRecord>

/**
 * Decides what a start does with `encrypt` when there is a keyring file. Without a record, the key counts as unchanged.
 * @param configured the ID of the key in `encrypt`
 * @param keyring the IDs of the keys in the file
 */
export function keyDecision(
  configured: string,
  keyring: readonly string[],
  record: KeyRecord | undefined,
): 'in-keyring' | 'stale' | 'replace' | 'reject' {
  if (keyring.includes(configured)) return 'in-keyring'
  if (record === undefined || record.configured === configured) return 'stale'
  return record.members === 'never' ? 'replace' : 'reject'
}

const recordFile = (keyringFile: string): string => path.join(path.dirname(keyringFile), 'encrypt.json')

/** A damaged record counts as none. */
export const readKeyRecord = (keyringFile: string): KeyRecord | undefined =>
  tryDecodeJson(keyRecord, tryReadFile(recordFile(keyringFile)))

/** Writes the record if it has changed. A disk that fails only delays the write. */
export function persistKeyRecord(keyringFile: string, record: KeyRecord): void {
  const file = recordFile(keyringFile)
  const text = `${JSON.stringify(record)}\n`
  writeOrRetry(file, () => {
    if (tryReadFile(file) !== text) replaceFileSync(file, text)
  })
}
