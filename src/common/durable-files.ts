import {
  constants,
  closeSync,
  fsyncSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs'
import { open, rename, rm, type FileHandle } from 'node:fs/promises'
import path from 'node:path'
import { MusterError, errorCode } from './errors.js'

/*
 * How muster writes the files in which it keeps what it must know later. There is one rule, and each step is for one
 * kind of crash:
 *
 * 1. The new content is written to a temporary file in the same folder. A kill at any moment leaves the old content or
 *    the new one under the file's own name, and at the most a temporary file, which the next start removes.
 * 2. The temporary file is flushed to the disk before it is renamed. The file system may write a name before the
 *    content behind it, and a power failure between the two would leave an empty file.
 * 3. It is renamed to the file's name, which replaces the old file in one step.
 * 4. The folder is flushed to the disk. Until then a power failure may bring the old file back, although a caller
 *    was told that the new content is kept.
 *
 * A removal ends with step 4 too. All files are for the agent's user alone (mode 0600): they may hold secrets.
 */

/** What the name of a file ends with while it is being written. */
const temporarySuffix = '.tmp'

const privateMode = 0o600

/**
 * Gives a file a new content, whole, for this user alone, and holds up everything else meanwhile: for small files at
 * start, and where the next step must not begin before. The content is on the disk when this returns.
 * @throws the system's error; unless it came from flushing the folder, the file is what it was before
 */
export function replaceFileSync(file: string, content: string): void {
  const temporary = `${file}${temporarySuffix}`
  try {
    writeFileSync(temporary, content, { mode: privateMode, flush: true })
    renameSync(temporary, file)
  } catch (error) {
    try {
      rmSync(temporary, { force: true })
    } catch {
      // Ignore errors of the cleanup: the first error is the relevant one.
    }
    throw error
  }
  flushFolderSync(path.dirname(file))
}

/**
 * As {@link replaceFileSync}, without holding anything up. The content is on the disk when this resolves. Two calls for
 * one file must not overlap. Rejects with the system's error.
 */
export const replaceFile = (file: string, content: string | Uint8Array): Promise<void> =>
  replaceVerified(file, content, () => Promise.resolve())

/**
 * As {@link replaceFile}, and `verify` looks at the temporary file before it gets the file's name. Where that rejects,
 * this rejects with the same, and the file stays what it was. Resolves with what `verify` gives.
 */
export async function replaceVerified<Verdict>(
  file: string,
  content: string | Uint8Array,
  verify: (temporary: string) => Promise<Verdict>,
): Promise<Verdict> {
  const temporary = `${file}${temporarySuffix}`
  let verdict: Verdict
  try {
    const handle = await open(temporary, 'w', privateMode)
    try {
      await handle.writeFile(content)
      await handle.sync()
    } finally {
      await handle.close()
    }
    verdict = await verify(temporary)
    await rename(temporary, file)
  } catch (error) {
    // Ignore errors of the cleanup: the first error is the relevant one.
    await rm(temporary, { force: true }).catch(() => undefined)
    throw error
  }
  await flushFolder(path.dirname(file))
  return verdict
}

/** A file that only grows: what was appended is on the disk when {@link append} resolves. */
export interface AppendedFile {
  /**
   * Rejects with the system's error, or FILE_REPLACED; then it is unknown how much of the text was written. A file that
   * was moved away while it is open takes writes that are lost with it, so that is such an error too.
   */
  append(text: string): Promise<void>
  close(): Promise<void>
}

/**
 * With this a write returns once the disk has it: one call in place of two, which each take a thread and a turn of the
 * event loop. 0 where that is not said, or, as on macOS, means less than to flush the file.
 */
const untilOnDisk = process.platform === 'linux' ? constants.O_DSYNC : 0

/** Opens a file to append to; makes it, for this user alone, where there is none. Rejects with the system's error. */
export async function openToAppend(file: string): Promise<AppendedFile> {
  const toAppend = constants.O_APPEND | constants.O_CREAT | constants.O_WRONLY
  const handle = await open(file, toAppend | untilOnDisk, privateMode)
  let opened: Stats
  try {
    opened = await handle.stat()
    await flushFolder(path.dirname(file))
  } catch (error) {
    await handle.close()
    throw error
  }
  return {
    append: async text => {
      await writeWhole(handle, Buffer.from(text))
      if (untilOnDisk === 0) await handle.datasync()
      // Asked at once, as what is known of a file that was just written takes no time to find.
      const named = statSync(file)
      if (named.ino !== opened.ino || named.dev !== opened.dev)
        throw new MusterError('FILE_REPLACED', `${file} was replaced by another file while it was open`)
    },
    close: () => handle.close(),
  }
}

/** The system may take a part of the bytes only, as when the disk is nearly full. */
async function writeWhole(handle: FileHandle, bytes: Buffer): Promise<void> {
  for (let at = 0; at < bytes.length;) at += (await handle.write(bytes, at)).bytesWritten
}

/** Removes a file for good; one that is not there is no error. @throws the system's error */
export function removeFileSync(file: string): void {
  try {
    rmSync(file)
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return
    throw error
  }
  flushFolderSync(path.dirname(file))
}

/** Makes renames and removals in a folder durable. @throws the system's error */
export function flushFolderSync(folder: string): void {
  const descriptor = openSync(folder, 'r')
  try {
    fsyncSync(descriptor)
  } catch (error) {
    if (!isUnsupported(error)) throw error
  } finally {
    closeSync(descriptor)
  }
}

/** As {@link flushFolderSync}, without holding anything up. Rejects with the system's error. */
export async function flushFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r')
  try {
    await handle.sync()
  } catch (error) {
    if (!isUnsupported(error)) throw error
  } finally {
    await handle.close()
  }
}

/** Some network file systems flush no folders: they say so, and there is nothing that could be done about it. */
const isUnsupported = (error: unknown): boolean => errorCode(error) === 'EINVAL'

/** Whether a file of this name was being written, and has no content to rely on. */
export const isTemporary = (name: string): boolean => name.endsWith('tmp')

/**
 * Removes what a kill has left behind in a folder: temporary files, where `isOurs` says so of them. Gives their paths.
 * Only for a process that has the folder to itself: the temporary files of another one may still be written.
 */
export function removeTemporaries(folder: string, isOurs: (name: string) => boolean = () => true): readonly string[] {
  let names: readonly string[]
  try {
    names = readdirSync(folder, { withFileTypes: true })
      .filter(entry => !entry.isDirectory() && isTemporary(entry.name) && isOurs(entry.name))
      .map(({ name }) => name)
  } catch {
    return []
  }
  return names
    .map(name => path.join(folder, name))
    .filter(file => {
      try {
        rmSync(file, { force: true })
        return true
      } catch {
        return false
      }
    })
}
