import { createReadStream } from 'node:fs'
import { MusterError } from '../lib/errors.js'
import { replaceVerified } from '../lib/fs/durable-files.js'
import { checkArchive } from './archive.js'

/** In bytes. */
export interface DiskSpace {
  readonly free: number
  /** The part of `free` that the store needs. */
  readonly reserved: number
}

export const megabytes = (bytes: number): string => `${Math.ceil(bytes / 1e6)} MB`

/**
 * Writes an archive to a private file, which gets its name only after it has been read back and verified.
 * Resolves to its size.
 * @throws MusterError SNAPSHOT_NO_SPACE before the file takes reserved space; the system error
 */
export async function saveArchive(
  file: string,
  archive: AsyncIterable<Buffer>,
  { free, reserved }: DiskSpace,
  signal: AbortSignal,
): Promise<number> {
  let bytes = 0
  async function* withinSpace(): AsyncGenerator<Buffer> {
    for await (const chunk of archive) {
      signal.throwIfAborted()
      bytes += chunk.length
      if (free - bytes < reserved)
        throw new MusterError(
          'SNAPSHOT_NO_SPACE',
          `the disk has ${megabytes(free)} free, which is too little for a snapshot that must leave ${megabytes(reserved)} for the store`,
          { hint: 'free space on that disk, for example by deleting old snapshots and lowering snapshots.retain' },
        )
      yield chunk
    }
  }
  await replaceVerified(file, withinSpace(), temporary => checkArchive(createReadStream(temporary)))
  return bytes
}
