import fs from 'node:fs/promises'
import { unlessMissing } from '../lib/fs/unless-missing.js'
import type { ChangeStorage, LineChunk, LogFile } from './storage.js'
import type { TakeTurn } from './search-turns.js'

/** Parsing this many bytes of lines does not delay other requests noticeably. */
const chunkBytes = 128 * 1024
const newline = 0x0a

/** Reads the complete lines of a file between two offsets, from the last one. Skips a line that exceeds a chunk. */
export async function* readLinesBackward(
  file: string,
  from: number,
  size: number,
  takeTurn: TakeTurn = read => read(),
): AsyncIterable<LineChunk> {
  const handle = await unlessMissing(fs.open(file))
  if (handle === undefined) return
  try {
    const buffer = Buffer.allocUnsafe(chunkBytes)
    for (let to = size; to > from;) {
      const start = Math.max(from, to - chunkBytes)
      const { bytesRead } = await takeTurn(() => handle.read(buffer, 0, to - start, start))
      const chunk = buffer.subarray(0, bytesRead)
      // The first line may have started earlier, so the next chunk reads it again.
      const first = start === from ? 0 : chunk.indexOf(newline) + 1
      const last = chunk.lastIndexOf(newline)
      if (last >= 0) yield { bytes: chunk.subarray(first, last), end: start + last + 1 }
      to = start + first < to ? start + first : start
    }
  } finally {
    await handle.close()
  }
}

/** Returns the offset after the last complete line of a file, or `from` if none follows it. */
export async function endOfLines(
  storage: ChangeStorage,
  file: LogFile,
  from: number,
  takeTurn?: TakeTurn,
): Promise<number> {
  for await (const { end } of storage.readBackward(file, from, takeTurn)) return end
  return from
}
