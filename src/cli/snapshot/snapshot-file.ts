import fs from 'node:fs/promises'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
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
export async function openSnapshot(file: string): Promise<Readable> {
  try {
    return (await fs.open(file)).createReadStream()
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error opening snapshot file: ${errorMessage(cause)}`, {
      cause,
      hint: 'name a file that "muster snapshot save" or "consul snapshot save" has written',
    })
  }
}

/**
 * Passes an archive to `readArchive` or `checkArchive`.
 * @throws MusterError CLI_FILE if it cannot be opened or is damaged
 */
export async function readSnapshot<Result>(
  file: string,
  read: (archive: Readable) => Promise<Result>,
): Promise<Result> {
  const archive = await openSnapshot(file)
  try {
    return await read(archive)
  } catch (cause) {
    throw new MusterError('CLI_FILE', `Error reading snapshot: ${errorMessage(cause)}`, {
      cause,
      hint: 'the file is truncated, damaged or not a snapshot: use a file created by "muster snapshot save" or "consul snapshot save"',
    })
  }
}
