import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import fs from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { recorded } from '../../lib/fs/failed-writes.js'

/** Suffix of upload files. Any left by a killed agent are removed at its next start. */
export const uploadSuffix = '.upload.tmp'

/**
 * Spools an upload to a temporary file while `use` processes it, so that only one chunk is in memory at a time. Reading
 * stops if `use` throws. The file is always removed afterward.
 * @param folder the directory for the file, which only its owner can read; '' for the system temp directory
 * @param use receives the chunks, each after it was written, and a function that rereads the complete file
 */
export async function withUpload<Result>(
  folder: string,
  upload: AsyncIterable<Buffer>,
  use: (chunks: AsyncIterable<Buffer>, file: () => AsyncIterable<Buffer>) => Promise<Result>,
): Promise<Result> {
  const name = path.join(folder === '' ? os.tmpdir() : folder, `muster-${randomUUID()}${uploadSuffix}`)
  const handle = await recorded(name, () => fs.open(name, 'wx', 0o600))
  try {
    return await use(writeThrough(upload, name, handle), () => createReadStream(name))
  } finally {
    await handle.close()
    await fs.rm(name, { force: true })
  }
}

async function* writeThrough(
  upload: AsyncIterable<Buffer>,
  name: string,
  handle: fs.FileHandle,
): AsyncGenerator<Buffer> {
  for await (const chunk of upload) {
    await recorded(name, () => handle.writeFile(chunk))
    yield chunk
  }
}
