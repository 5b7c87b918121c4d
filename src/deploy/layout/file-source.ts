// Where the files of a fleet are read from: a commit, or a directory. Links are replaced by their targets.
import type { Diagnostic } from '../../config/index.js'
import { MusterError } from '../../lib/errors.js'

/** In one directory of the fleet. Links to directories can multiply a few files without bound. */
export const maxDeployedFiles = 100_000

export interface SourceFile {
  /** By which it was found, with slashes. */
  readonly source: string
  /** The same after following links. */
  readonly realPath: string
  readonly content: Buffer
  /** The hex SHA-256 of the content. */
  readonly hash: string
  readonly isProgram: boolean
}

/** Each method resolves with undefined if there is nothing of that kind at the path, and may throw {@link unusable}. */
export interface FileSource {
  /** The names in a directory, each with whether it is a directory. */
  namesIn(directory: string): Promise<ReadonlyMap<string, boolean> | undefined>
  /** The files below a directory, at any depth. */
  filesIn(directory: string): Promise<readonly SourceFile[] | undefined>
  fileAt(file: string): Promise<SourceFile | undefined>
}

/** Files that cannot be deployed, whatever their configuration is. */
export class UnusableFiles extends MusterError {
  readonly diagnostics: readonly Diagnostic[]

  constructor(diagnostics: readonly Diagnostic[]) {
    super('DEPLOY_FILES', 'the files of the fleet cannot be deployed')
    this.diagnostics = diagnostics
  }
}

export const unusableAt = (file: string, reason: string, hint: string): Diagnostic => ({
  severity: 'error',
  code: 'unusable-file',
  at: { file, line: 1, column: 1 },
  message: `${JSON.stringify(file)} ${reason}`,
  hint,
})

export const unusable = (file: string, reason: string, hint: string): UnusableFiles =>
  new UnusableFiles([unusableAt(file, reason, hint)])

export const tooManyFiles = (directory: string): UnusableFiles =>
  unusable(directory, `has more than ${maxDeployedFiles} files`, 'deploy fewer files')

export const linkLoop = (link: string): UnusableFiles =>
  unusable(link, 'is a link to a directory that contains it', 'delete the link')

/** git itself checks names only when it writes a work tree. @throws UnusableFiles */
export function assertCopyableName(name: string, file: string): void {
  if (/^\.{0,2}$|[/\\\ufffd]/.test(name))
    throw unusable(file, 'has a name that cannot be copied', 'use a name in UTF-8, without a backslash')
}

/** The locks of Emacs are dangling links, which no machine gets. */
export const isEditorLock = (name: string): boolean => name.startsWith('.#')
