import { randomUUID } from 'node:crypto'
import {
  constants,
  closeSync,
  existsSync,
  fsyncSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  type Stats,
} from 'node:fs'
import { open, rm, stat, writeFile, type FileHandle } from 'node:fs/promises'
import path from 'node:path'
import { MusterError, errorCode } from '../errors.js'
import { platform } from '../platform/index.js'
import { recorded, recordedSync } from './failed-writes.js'
import { makePrivate } from './private-files.js'
import { renameOver, renameOverSync } from './rename-over.js'

/*
 * Crash-safe file writes. Each step guards against one kind of crash:
 * 1. Write a temporary file in the same directory. A kill leaves either the old or the new content under the real name,
 * plus at most a temporary file, which the next start removes.
 * 2. Fsync the temporary file. The file system may persist a name before its content, so a power failure could
 * otherwise leave an empty file.
 * 3. Rename it over the target, which is atomic.
 * 4. Fsync the directory. Until then a power failure could restore the old file after the write was acknowledged.
 *
 * Removals also end with step 4. All files have mode 0600, because they may contain secrets. The result of each
 * write and removal is recorded in `failed-writes.ts`.
 */

const temporarySuffix = '.tmp'

const privateMode = 0o600

type Content = string | Uint8Array | AsyncIterable<Uint8Array>

/**
 * Atomically and durably replaces a file. Blocks the event loop, so use it for small files at startup or where the next
 * step must wait.
 * @throws the system error; the file is unchanged unless the directory fsync failed
 */
export function replaceFileSync(file: string, content: string): void {
  recordedSync(file, () => {
    replaceSync(file, content)
  })
}

function replaceSync(file: string, content: string): void {
  const temporary = `${file}${temporarySuffix}`
  try {
    rmSync(temporary, { force: true })
    writeFileSync(temporary, content, { flag: 'wx', mode: privateMode, flush: true })
    renameOverSync(temporary, file)
  } catch (error) {
    try {
      rmSync(temporary, { force: true })
    } catch {
      // Ignore cleanup errors: the first error is the relevant one.
    }
    throw error
  }
  flushFolderSync(path.dirname(file))
}

/** Asynchronous {@link replaceFileSync}. Calls for the same file must not overlap. Rejects with the system error. */
export const replaceFile = (file: string, content: string | Uint8Array): Promise<void> =>
  recorded(file, () => replace(file, content, createExclusive, nothing))

/** Like {@link replaceFile}, for a file that may otherwise inherit wider permissions. */
export const replacePrivateFile = (file: string, content: string): Promise<void> =>
  recorded(file, () => replace(file, content, createPrivate, nothing))

/**
 * Like {@link replacePrivateFile}, but runs `verify` on the temporary file before the rename, and returns its result.
 * If `verify` rejects, so does this, and the file is unchanged.
 */
export const replaceVerified = <Result>(
  file: string,
  content: Content,
  verify: (temporary: string) => Promise<Result>,
): Promise<Result> => recorded(file, () => replace(file, content, createPrivate, verify))

/**
 * Like {@link replaceVerified}, for a file that a command writes for its user. Several commands may do so at once.
 * Rejects for a device, a pipe or a directory, which the rename would replace instead of writing to it.
 */
export async function replaceUserFile<Result>(
  file: string,
  content: Content,
  verify: (temporary: string) => Promise<Result>,
): Promise<Result> {
  // /dev/stdout is a link, which leads to a regular file if the output is redirected.
  if (path.dirname(file) === '/dev' || (await stat(file).catch(() => undefined))?.isFile() === false)
    throw new Error(`${file} is not a regular file`)
  return replace(file, content, createPrivate, verify, `${file}.${randomUUID().slice(0, 8)}${temporarySuffix}`)
}

/** Writes a secret with {@link replaceUserFile}. */
export const replaceSecretFile = (file: string, secret: string): Promise<void> => replaceUserFile(file, secret, nothing)

const nothing = (): Promise<void> => Promise.resolve()

/** Never writes through a link, or into a leftover file, which would retain its owner and its mode. */
async function createExclusive(file: string): Promise<FileHandle> {
  await rm(file, { force: true })
  return open(file, 'wx', privateMode)
}

async function createPrivate(file: string): Promise<FileHandle> {
  const handle = await createExclusive(file)
  try {
    await makePrivate(file)
  } catch (error) {
    await handle.close()
    throw error
  }
  return handle
}

async function replace<Result>(
  file: string,
  content: Content,
  create: (temporary: string) => Promise<FileHandle>,
  verify: (temporary: string) => Promise<Result>,
  temporary = `${file}${temporarySuffix}`,
): Promise<Result> {
  let result: Result
  try {
    const handle = await create(temporary)
    try {
      await writeFile(handle, content)
      await handle.sync()
    } finally {
      await handle.close()
    }
    result = await verify(temporary)
    await renameOver(temporary, file)
  } catch (error) {
    // Ignore cleanup errors: the first error is the relevant one.
    await rm(temporary, { force: true }).catch(() => undefined)
    throw error
  }
  await flushFolder(path.dirname(file))
  return result
}

/** Resolves with whether a small file can be written in the directory. Removes the file again, and records nothing. */
export async function probeWrite(folder: string): Promise<boolean> {
  const file = path.join(folder, `write-probe${temporarySuffix}`)
  try {
    const handle = await createExclusive(file)
    try {
      // Large enough to need a block of its own.
      await handle.writeFile(Buffer.alloc(4096))
      await handle.sync()
    } finally {
      await handle.close()
    }
    return true
  } catch {
    return false
  } finally {
    await rm(file, { force: true }).catch(() => undefined)
  }
}

/** An append-only file. Data is on disk when {@link append} resolves. */
export interface AppendedFile {
  /**
   * Rejects with the system error, after which an unknown part of the text has been written. Rejects with FILE_REPLACED
   * if another file has taken the name, because writes to the open file would be lost.
   */
  append(text: string): Promise<void>
  close(): Promise<void>
}

/** Opens a file for appending, creating it with mode 0600 if needed. Rejects with the system error. */
export async function openToAppend(file: string): Promise<AppendedFile> {
  const opened = await recorded(file, () => openAppended(file))
  return { append: text => recorded(file, () => opened.append(text)), close: () => opened.close() }
}

async function openAppended(file: string): Promise<AppendedFile> {
  const { durableWriteFlag } = platform.files
  const toAppend = constants.O_APPEND | constants.O_CREAT | constants.O_WRONLY
  const handle = await open(file, toAppend | durableWriteFlag, privateMode)
  let opened: Stats
  try {
    // By name, because libuv 1.49 and 1.50 report another device for a descriptor on Windows.
    opened = statSync(file)
    await flushFolder(path.dirname(file))
  } catch (error) {
    await handle.close()
    throw error
  }
  return {
    append: async text => {
      await writeFully(handle, Buffer.from(text))
      if (durableWriteFlag === 0) await handle.datasync()
      // Synchronous, because the metadata of a file that was just written is cached.
      const named = statSync(file)
      if (named.ino !== opened.ino || named.dev !== opened.dev)
        throw new MusterError('FILE_REPLACED', `${file} was replaced by another file while it was open`)
    },
    close: () => handle.close(),
  }
}

/** Handles partial writes, which happen when the disk is nearly full. */
async function writeFully(handle: FileHandle, bytes: Buffer): Promise<void> {
  for (let at = 0; at < bytes.length;) at += (await handle.write(bytes, at)).bytesWritten
}

/**
 * Durably removes a file. A missing file is not an error.
 * @throws the system error
 */
export function removeFileSync(file: string): void {
  recordedSync(file, () => {
    try {
      rmSync(file)
    } catch (error) {
      if (errorCode(error) === 'ENOENT') return
      throw error
    }
    flushFolderSync(path.dirname(file))
  })
}

/**
 * Durably renames a file or directory to `to` in the same directory, or to `to-2` and so on if that name is taken.
 * Returns the new path.
 * @throws the system error
 */
export function moveAsideSync(from: string, to: string): string {
  let target = to
  for (let number = 2; existsSync(target); number++) target = `${to}-${number}`
  recordedSync(from, () => {
    renameSync(from, target)
    flushFolderSync(path.dirname(target))
  })
  return target
}

/**
 * Makes renames and removals in a directory durable.
 * @throws the system error
 */
export function flushFolderSync(folder: string): void {
  let descriptor: number | undefined
  try {
    descriptor = openSync(folder, platform.files.folderFlush.flags)
    fsyncSync(descriptor)
  } catch (error) {
    if (!isUnsupported(error)) throw error
  } finally {
    if (descriptor !== undefined) closeSync(descriptor)
  }
}

/** Asynchronous {@link flushFolderSync}. Rejects with the system error. */
export async function flushFolder(folder: string): Promise<void> {
  let handle: FileHandle | undefined
  try {
    handle = await open(folder, platform.files.folderFlush.flags)
    await handle.sync()
  } catch (error) {
    if (!isUnsupported(error)) throw error
  } finally {
    await handle?.close()
  }
}

const isUnsupported = (error: unknown): boolean =>
  platform.files.folderFlush.unsupported.includes(errorCode(error) ?? '')

/** Returns the name that a temporary file was to get, or any other name unchanged. */
export const withoutTemporarySuffix = (name: string): string =>
  name.endsWith(temporarySuffix) ? name.slice(0, -temporarySuffix.length) : name

/** Whether the name is that of a temporary file, whose content may be incomplete. */
export const isTemporary = (name: string): boolean => name.endsWith('tmp')

/**
 * Removes leftover temporary files that match `isOurs` and returns their paths. Requires exclusive use of the
 * directory, since another process may still be writing its own.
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
