import { createHash } from 'node:crypto'
import fs from 'node:fs/promises'
import { withoutSecretValues } from '../lib/syntax/secret-spans.js'
import { decodeForDisplay, hasNul } from '../lib/text/decode-text.js'
import type { LoadedFile } from './loaded-file.js'
import { withoutComments } from './read/syntax/comments.js'

/** Maximum bytes returned: far more than a typical config file, but still cheap to display. */
const maxShown = 256 * 1024
/** Read beyond the cut, so that a secret that it splits is recognized. */
const lookahead = 16 * 1024

/**
 * Reads a config file with its secrets masked. `cut` is true if it was truncated, and `hash` is the SHA-256 of the
 * bytes read. Returns undefined if it cannot be read, or if its comments are to be masked and cannot be found.
 * The text is empty if the file contains a NUL character.
 */
export async function readRedactedFile(
  { path, format }: Pick<LoadedFile, 'path' | 'format'>,
  { masksComments = false } = {},
): Promise<{ readonly text: string; readonly cut: boolean; readonly hash: string } | undefined> {
  let file: fs.FileHandle | undefined
  try {
    file = await fs.open(path)
    if (!(await file.stat()).isFile()) return undefined
    const { buffer, bytesRead } = await file.read({ buffer: Buffer.alloc(maxShown + lookahead), position: 0 })
    const hash = createHash('sha256')
      .update(buffer.subarray(0, Math.min(bytesRead, maxShown + 1)))
      .digest('hex')
    const cut = bytesRead > maxShown
    const { length } = decodeForDisplay(buffer.subarray(0, Math.min(bytesRead, maxShown)))
    const source = decodeForDisplay(buffer.subarray(0, bytesRead))
    if (hasNul(source)) return { text: '', cut: false, hash }
    const text = withoutSecretValues(masksComments ? withoutComments(source, format) : source)
    return { text: text.slice(0, length), cut, hash }
  } catch {
    return undefined
  } finally {
    await file?.close()
  }
}
