import path from 'node:path'
import { errorMessage } from '../../lib/errors.js'
import { readSignature } from '../../lib/fs/file-signature.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { isRevision, maxRevisionLength } from '../../model/revision.js'
import type { Diagnostic } from '../types.js'

/** The file in which a deployment names the version of a config directory. */
export const revisionFileName = 'REVISION'

const maxFileBytes = 4096

export interface RevisionFile {
  readonly directory: string
  /** '' if the file is empty, as it is while a shell writes it, or invalid. */
  readonly revision: string
  readonly signature: string
  readonly warning?: Diagnostic
}

/** Reads the `REVISION` files of those config paths that are directories and have one. */
export const readRevisionFiles = (paths: readonly string[]): readonly RevisionFile[] =>
  [...new Set(paths)].flatMap((directory): RevisionFile | [] => {
    const file = path.join(directory, revisionFileName)
    const signature = readSignature(file)
    if (signature === undefined) return []
    const invalid = (reason: string) => ({ directory, revision: '', signature, warning: invalidAt(file, reason) })
    try {
      const revision = decodeText(readSmallFileBytes(file, maxFileBytes) ?? Buffer.alloc(0), file).trim()
      if (revision === '' || isRevision(revision)) return { directory, revision, signature }
      return invalid('it is too long, or has several lines or control characters')
    } catch (error) {
      return invalid(errorMessage(error))
    }
  })

const invalidAt = (file: string, reason: string): Diagnostic => ({
  severity: 'warning',
  code: 'skipped-file',
  at: { file, line: 1, column: 1 },
  message: `${file} is not read: ${reason}`,
  hint: `write one line of at most ${maxRevisionLength} characters, such as a commit ID, to a file that the agent can read`,
})
