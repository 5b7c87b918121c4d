import fs from 'node:fs'
import path from 'node:path'
import { errorCode, errorMessage } from '../../lib/errors.js'
import { tryStat } from '../../lib/fs/file-signature.js'
import { revisionFileName } from './revision-file.js'
import type { ConfigFormat } from './syntax/index.js'
import type { Diagnostic } from '../types.js'
import { tryListFolder } from '../../lib/fs/folder.js'

export interface ListedFile {
  readonly path: string
  readonly format: ConfigFormat
}

/** The current contents of a command-line path. */
export interface PathListing {
  readonly folder: boolean
  readonly files: readonly ListedFile[]
  /** Other directories that symbolic links point into. */
  readonly linked: readonly string[]
  /** The other names that {@link mayWarnAbout} accepts. */
  readonly skipped: readonly string[]
  /** Identifies the directory itself, to detect when it is replaced by another. */
  readonly identity?: string
  /** Why it could not be listed. */
  readonly error?: Diagnostic
}

const formats: Readonly<Record<string, ConfigFormat>> = { '.json': 'json', '.json5': 'json', '.hcl': 'hcl' }

/** Returns the forced format, or else the one for the file's extension. */
export const formatOf = (file: string, forced: ConfigFormat | undefined): ConfigFormat | undefined =>
  forced ?? formats[path.extname(file).toLowerCase()]

/** Temporary and backup files of editors and package managers, which are ignored silently. */
const temporaryFiles = /^\.|~$|^#.*#$|\.(swp|swx|tmp|bak|orig|rej|rpmnew|rpmsave|dpkg-\w+)$|^sed[A-Za-z0-9]{6}$|^4913$/

/** The hidden files that Windows creates in directories. Those of macOS begin with a dot. */
export const isExplorerFile = (name: string): boolean => /^(?:thumbs\.db|desktop\.ini)$/i.test(name)

export const isNotTemporaryFile = (name: string): boolean => !temporaryFiles.test(name) && !isExplorerFile(name)

/** Whether a directory entry is a config file, based on its name and extension. */
export const isConfigFile = (name: string): boolean =>
  isNotTemporaryFile(name) && formatOf(name, undefined) !== undefined

/**
 * Hidden files with a config extension, which Consul would read. Excludes those created by Emacs, macOS and Kubernetes.
 */
const hidden = /^\.(?![.#_]).*\.(json5?|hcl)$/i

/** Whether an entry of a config directory may get a diagnostic. `REVISION` is read separately. */
export const mayWarnAbout = (name: string): boolean =>
  name !== revisionFileName && (isNotTemporaryFile(name) || hidden.test(name))

/**
 * Lists a file, or the .json, .json5 and .hcl files directly inside a directory, in byte order. Follows symbolic links.
 * Skips subdirectories and anything that is not a regular file.
 */
export function listPath(rawPath: string, forced: ConfigFormat | undefined): PathListing {
  try {
    const found = fs.statSync(rawPath)
    if (found.isDirectory()) return { ...listFolder(rawPath, forced), identity: identityOf(found) }
    if (found.isFile()) return listFile(rawPath, forced)
    return { folder: false, files: [], linked: [], skipped: [], error: notAFileAt(rawPath, found) }
  } catch (error) {
    const missing = errorCode(error) === 'ENOENT'
    return {
      folder: false,
      files: [],
      linked: [],
      skipped: [],
      error: missing ? (danglingAt(rawPath) ?? missingAt(rawPath)) : unreadableAt(rawPath, error),
    }
  }
}

function listFile(rawPath: string, forced: ConfigFormat | undefined): PathListing {
  const format = formatOf(rawPath, forced)
  const base = { folder: false, linked: linkedFolders([rawPath]), skipped: [] }
  if (format !== undefined) return { ...base, files: [{ path: rawPath, format }] }
  return {
    ...base,
    files: [],
    error: {
      severity: 'error',
      code: 'unknown-format',
      at: { file: rawPath, line: 1, column: 1 },
      message: `cannot determine the format of ${rawPath} from its name`,
      hint: 'use the extension .json, .json5 or .hcl, or pass -config-format',
    },
  }
}

function listFolder(rawPath: string, forced: ConfigFormat | undefined): PathListing {
  const names: string[] = []
  const links: string[] = []
  const skipped: string[] = []
  for (const entry of fs.readdirSync(rawPath, { withFileTypes: true })) {
    const { name } = entry
    const plain = entry.isFile() || entry.isSymbolicLink()
    if (!mayWarnAbout(name)) continue
    if (!plain || hidden.test(name) || formatOf(name, forced) === undefined) {
      skipped.push(name)
      continue
    }
    if (entry.isSymbolicLink()) links.push(path.join(rawPath, name))
    names.push(name)
  }
  const files = inByteOrder(names).map(name => ({
    path: path.join(rawPath, name),
    format: formatOf(name, forced) ?? 'json',
  }))
  return { folder: true, files, skipped, linked: linkedFolders(links) }
}

/** A data directory, known by its `node-id`, does not count: its JSON files are the agent's own. */
function containsConfigFiles(folder: string): boolean {
  const names = tryListFolder(folder)
  return names.some(isConfigFile) && !names.includes('node-id')
}

/**
 * Adds one name to a directory listing without rereading the others. Returns undefined for a link or a directory,
 * which requires a full listing.
 */
export function withName(
  listing: PathListing,
  folder: string,
  name: string,
  forced: ConfigFormat | undefined,
): PathListing | undefined {
  const file = path.join(folder, name)
  const stat = fs.lstatSync(file, { throwIfNoEntry: false })
  if (stat?.isFile() === false) return undefined
  const others = listing.skipped.filter(known => known !== name)
  if (stat?.isFile() === true && hidden.test(name)) return { ...listing, skipped: [...others, name] }
  if (stat === undefined) return { ...listing, skipped: others }
  if (!mayWarnAbout(name)) return listing
  const format = formatOf(name, forced)
  if (format === undefined) return { ...listing, skipped: [...others, name] }
  const bytes = Buffer.from(file)
  let low = 0
  for (let high = listing.files.length; low < high;) {
    const middle = (low + high) >> 1
    if (Buffer.compare(Buffer.from(listing.files[middle]?.path ?? ''), bytes) < 0) low = middle + 1
    else high = middle
  }
  return { ...listing, skipped: others, files: listing.files.toSpliced(low, 0, { path: file, format }) }
}

/** Returns the directories that links point into, where changes affect the configuration too. */
function linkedFolders(links: readonly string[]): readonly string[] {
  const folders = new Set<string>()
  for (const link of links) {
    try {
      const real = path.dirname(fs.realpathSync(link))
      if (real !== fs.realpathSync(path.dirname(link))) folders.add(real)
    } catch {
      // A dangling link is reported when the file is read.
    }
  }
  return [...folders]
}

/** JavaScript sorts by UTF-16 units, which matches byte order except for supplementary characters. */
function inByteOrder(names: string[]): string[] {
  if (names.some(name => /[\ud800-\udfff]/.test(name)))
    return names.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)))
  return names.sort()
}

export const unreadableAt = (file: string, error: unknown): Diagnostic => ({
  severity: 'error',
  code: 'unreadable',
  at: { file, line: 1, column: 1 },
  message: `cannot read ${file}: ${errorMessage(error)}`,
  hint:
    errorCode(error) === 'ELOOP'
      ? 'remove the symbolic link loop'
      : errorCode(error) === 'EBUSY'
        ? 'close the program that has it open'
        : 'make it readable for the user that the agent runs as',
})

/**
 * Returns the error for an oversized file. The size is checked before reading, so that the file cannot exhaust memory.
 */
export const tooLargeAt = (file: string, size: number, limit: number): Diagnostic => ({
  severity: 'error',
  code: 'too-large',
  at: { file, line: 1, column: 1 },
  message: `${file} has ${size} bytes, more than the ${limit} allowed`,
  hint: 'split it into several files',
})

/** Returns the warning for a skipped directory entry, or undefined if it needs none. */
export function skippedAt(file: string, forced: ConfigFormat | undefined): Diagnostic | undefined {
  const found = tryStat(file, fs.lstatSync)
  // The sources of templates may be next to their declarations, and a disabled file is skipped on purpose.
  if (found === undefined || /\.(ctmpl|tmpl|tpl|disabled)$/.test(file)) return undefined
  const finding = (reason: string, hint: string): Diagnostic => ({
    severity: 'warning',
    code: 'skipped-file',
    at: { file, line: 1, column: 1 },
    message: `${file} is not read: ${reason}`,
    hint,
  })
  if (found.isDirectory() && formatOf(file, undefined) === undefined)
    return containsConfigFiles(file)
      ? finding('subdirectories are not searched', 'move its files up, or add a -config-dir for it')
      : undefined
  const isPlain = found.isFile() || found.isSymbolicLink()
  if (!isPlain && !isConfigFile(path.basename(file))) return undefined
  if (hidden.test(path.basename(file)))
    return finding('it is hidden', 'rename it so that it does not begin with a dot, or remove it')
  if (isPlain && formatOf(file, forced) === undefined) {
    const remedy = /\.ya?ml$/i.test(file)
      ? 'YAML is not supported: convert it to JSON or HCL'
      : 'rename it, or pass -config-format to read every file'
    return finding(
      'its name does not end in .json, .json5 or .hcl',
      `${remedy}; to turn it off without this warning, end its name in .disabled`,
    )
  }
  if (!found.isSymbolicLink()) return finding(`it is ${kindOf(found)}`, 'remove it, or replace it with a file')
  const target = tryStat(file)
  return target && finding(`it is a symbolic link to ${kindOf(target)}`, 'point it at a file')
}

/**
 * Returns the error for a dangling symbolic link, whose target may reappear shortly. Undefined if `file` is not a link.
 */
export function danglingAt(file: string): Diagnostic | undefined {
  if (fs.lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return undefined
  const target = fs.statSync(file, { throwIfNoEntry: false })
  const where = fs.readlinkSync(file)
  return {
    severity: 'error',
    code: 'dangling-link',
    at: { file, line: 1, column: 1 },
    message:
      target === undefined
        ? `${file} is a symbolic link to ${where}, which is not there`
        : `${file} is a symbolic link to ${where}, which is ${kindOf(target)}`,
    hint: 'create the link target, or remove the link to drop its declarations',
  }
}

/**
 * A new inode may reuse the number of a deleted one, so the birth time is compared as well (0 where the file system has
 * none).
 */
export const identityOf = ({ dev, ino, birthtimeMs }: fs.Stats): string => `${dev}:${ino}:${birthtimeMs}`

/** Describes a file type for messages, with an article. */
function kindOf(found: fs.Stats): string {
  if (found.isDirectory()) return 'a folder'
  if (found.isFIFO()) return 'a pipe'
  return found.isSocket() ? 'a socket' : found.isFile() ? 'a file' : 'a device'
}

/** Returns the error for a command-line path that is neither a file nor a directory. */
const notAFileAt = (file: string, found: fs.Stats): Diagnostic => ({
  severity: 'error',
  code: 'not-a-file',
  at: { file, line: 1, column: 1 },
  message: `${file} is ${kindOf(found)}, which cannot be read again at a reload`,
  hint: 'name a file or a folder',
})

/** Returns the warning for a directory without config files. */
export const emptyFolderAt = (folder: string): Diagnostic => ({
  severity: 'warning',
  code: 'empty-directory',
  at: { file: folder, line: 1, column: 1 },
  message: `${folder} contains no config files: it declares nothing`,
  hint: 'add .json, .json5 or .hcl files to it, or specify another directory',
})

/**
 * Returns the error for a directory with files that was replaced by an empty one, as after an unmount or during a
 * deployment.
 */
export const replacedAt = (folder: string): Diagnostic => ({
  severity: 'error',
  code: 'directory-replaced',
  at: { file: folder, line: 1, column: 1 },
  message: `${folder} was replaced by an empty directory: keeping its previous declarations`,
  hint: 'restore the files, or run "muster reload" to drop the declarations',
})

/** Returns the error for a command-line path that does not exist. */
export const missingAt = (file: string): Diagnostic => ({
  severity: 'error',
  code: 'missing',
  at: { file, line: 1, column: 1 },
  message: `there is no file or folder ${file}`,
  hint: 'specify an existing path',
})
