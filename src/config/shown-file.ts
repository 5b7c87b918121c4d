import { createHash } from 'node:crypto'
import fs from 'node:fs/promises'
import { withoutSecretValues } from '../common/syntax/secret-spans.js'

/** Bytes of a file that are shown: far more than people write, and no burden for whoever looks at it. */
const maxShown = 256 * 1024

/**
 * The text of a configuration file as anyone may see it, with stars in place of secrets; `cut`: there is more of it.
 * `hash` is the SHA-256 of the bytes read. Undefined when it cannot be read.
 */
export async function shownFile(
  path: string,
): Promise<{ readonly text: string; readonly cut: boolean; readonly hash: string } | undefined> {
  let file: fs.FileHandle | undefined
  try {
    file = await fs.open(path)
    if (!(await file.stat()).isFile()) return undefined
    const { buffer, bytesRead } = await file.read(Buffer.alloc(maxShown + 1), 0, maxShown + 1, 0)
    const hash = createHash('sha256').update(buffer.subarray(0, bytesRead)).digest('hex')
    const cut = bytesRead > maxShown
    return { text: withoutSecretValues(buffer.toString('utf8', 0, Math.min(bytesRead, maxShown))), cut, hash }
  } catch {
    return undefined
  } finally {
    await file?.close()
  }
}
