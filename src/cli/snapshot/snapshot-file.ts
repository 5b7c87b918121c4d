import fs from 'node:fs/promises'
import path from 'node:path'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import { checkArchive, readArchive, stateLimit, type SavedState, type SnapshotMeta } from '../../backup/index.js'
import type { Io } from '../output/io.js'

/**
 * Returns the FILE argument as an absolute path.
 * @throws MusterError USAGE unless there is exactly one
 */
export function fileArgument(flags: ParsedFlags, io: Io): string {
  const [file] = flags.positional
  if (file === undefined) throw new MusterError('USAGE', 'Missing FILE argument')
  if (flags.positional.length > 1)
    throw new MusterError('USAGE', `Too many arguments (expected 1, got ${flags.positional.length})`)
  return path.resolve(io.cwd, file)
}

/** @throws MusterError CLI_FILE */
export async function readFile(file: string): Promise<Buffer> {
  try {
    return await fs.readFile(file)
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error opening snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'name a file that "muster snapshot save" or "consul snapshot save" has written',
    })
  }
}

/**
 * Verifies a muster or Consul archive and returns its metadata.
 * @throws MusterError CLI_FILE if it is damaged
 */
export async function verifySnapshot(bytes: Buffer): Promise<SnapshotMeta> {
  try {
    return await checkArchive(bytes, { limit: stateLimit })
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error verifying snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'the response was truncated or corrupted: save it again',
    })
  }
}

/**
 * Returns the state in an archive.
 * @throws MusterError CLI_FILE if it is damaged
 */
export async function readSnapshot(bytes: Buffer): Promise<SavedState> {
  try {
    return await readArchive(bytes, { limit: stateLimit })
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error reading snapshot: ${errorMessage(cause)}`, {
      cause,
      hint: 'the file is truncated, damaged or not a snapshot: use a file created by "muster snapshot save" or "consul snapshot save"',
    })
  }
}
