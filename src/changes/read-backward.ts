import fs from 'node:fs/promises'

/** Parsing this many bytes of lines does not delay other requests noticeably. */
const chunkBytes = 128 * 1024
const newline = 0x0a

/**
 * Visits the complete lines of a file from the last back to the offset `from`, until `visit` returns false. `end` is
 * the offset after the last complete line. A line that is longer than a chunk is skipped.
 */
export async function readLinesBackward(
  file: string,
  from: number,
  visit: (line: string) => boolean,
): Promise<{ readonly end: number; readonly isStopped: boolean }> {
  const handle = await fs.open(file)
  try {
    let end: number | undefined
    for (let to = (await handle.stat()).size; to > from;) {
      const start = Math.max(from, to - chunkBytes)
      const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(to - start), 0, to - start, start)
      const chunk = buffer.subarray(0, bytesRead)
      // The first line may have started earlier, so the next chunk reads it again.
      const first = start === from ? 0 : chunk.indexOf(newline) + 1
      const last = chunk.lastIndexOf(newline) + 1
      if (last > 0) end ??= start + last
      for (const line of chunk.toString('utf8', first, last).split('\n').reverse())
        if (line !== '' && !visit(line)) return { end: end ?? from, isStopped: true }
      to = start + first < to ? start + first : start
    }
    return { end: end ?? from, isStopped: false }
  } finally {
    await handle.close()
  }
}
