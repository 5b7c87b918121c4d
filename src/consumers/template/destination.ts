import type { Stats } from 'node:fs'
import fs from 'node:fs/promises'
import path from 'node:path'
import type { TemplateDefinition } from '../../config/index.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { flushFolder } from '../../lib/fs/durable-files.js'
import { kindOf } from '../../lib/fs/small-files.js'
import { inheritsPermissions, makePrivate } from '../../lib/fs/private-files.js'
import { renameOver } from '../../lib/fs/rename-over.js'
import { unlessMissing } from '../../lib/fs/unless-missing.js'
import { assertSupported, platform } from '../../lib/platform/index.js'
import { writeHint } from './privilege-hint.js'

/** The modes of a new file without `perms`, before the umask. Keys often hold secrets. */
const newModes = { withKeys: 0o640, withoutKeys: 0o644 }
const othersMayRead = 0o004

/** Returns the stats of a regular file, or undefined if there is none. Replacing a device or a pipe would do harm. */
export async function statDestination(file: string): Promise<Stats | undefined> {
  const stats = await unlessMissing(fs.stat(file))
  if (stats?.isFile() === false) throw new MusterError('TEMPLATE_FILE', `the destination is ${kindOf(stats)}`)
  return stats
}

async function isMountPoint(file: string): Promise<boolean> {
  try {
    const real = path.join(await fs.realpath(path.dirname(file)), path.basename(file))
    const escaped = real.replace(/[ \t\n\\]/g, one => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`)
    const mounts = platform.files.readKernelFile('/proc/self/mountinfo')?.toString() ?? ''
    return mounts.split('\n').some(line => line.split(' ')[4] === escaped)
  } catch {
    return false
  }
}

/** Resolves a user or group to its ID; undefined for ''. */
async function idOf(name: string, database: '/etc/passwd' | '/etc/group'): Promise<number | undefined> {
  if (name === '') return undefined
  assertSupported('file-owner', 'the "user" or "group" of a template', 'set permissions on its directory instead')
  if (/^\d+$/.test(name)) return Number(name)
  const id = (await fs.readFile(database, 'utf8'))
    .split('\n')
    .map(line => line.split(':'))
    .find(([first]) => first === name)?.[2]
  if (id === undefined) throw new MusterError('TEMPLATE_FILE', `${name} is not in ${database}; specify the numeric ID`)
  return Number(id)
}

/**
 * A template's output file. Its two companions are hidden and have their own suffix, so that programs that read a whole
 * directory skip them. All methods reject with MusterError TEMPLATE_FILE or the system error.
 */
export class TemplateDestination {
  /** Holds the new content until it is committed. */
  readonly staged: string
  /** Exists from before a write until its command has succeeded, so that a restart does not lose the command. */
  readonly marker: string
  readonly #definition: TemplateDefinition
  readonly #file: string
  /** The file's ctime after the last commit. Reading permissions on Windows is slow, and this says if they changed. */
  #committedAt: number | undefined

  constructor(definition: TemplateDefinition) {
    const { dir, base } = path.parse(definition.destination)
    this.staged = path.join(dir, `.${base}.muster-new`)
    this.marker = path.join(dir, `.${base}.muster-pending`)
    this.#definition = definition
    this.#file = definition.destination
  }

  /** Writes the staged file and returns true, unless the destination already has this content. */
  async stage(content: Buffer, readsKeys = false): Promise<boolean> {
    const { mode, user, group, createsDirectories } = this.#definition
    const isPrivate = mode !== undefined && (mode & othersMayRead) === 0
    const old = await statDestination(this.#file)
    const uid = await idOf(user, '/etc/passwd')
    const gid = await idOf(group, '/etc/group')
    const isForeign = inheritsPermissions() && old !== undefined && old.ctimeMs !== this.#committedAt
    const wasShared = isForeign ? platform.files.isShared(this.#file) : undefined
    const isExposed = isPrivate && wasShared === true
    if (!isExposed && old?.size === content.length && content.equals(await fs.readFile(this.#file))) {
      if ((uid ?? old.uid) !== old.uid || (gid ?? old.gid) !== old.gid) await fs.chown(this.#file, uid ?? -1, gid ?? -1)
      if (!inheritsPermissions() && mode !== undefined && mode !== (old.mode & 0o7777)) await fs.chmod(this.#file, mode)
      return false
    }
    if (old === undefined && createsDirectories)
      await fs.mkdir(path.dirname(this.#file), { recursive: true, mode: 0o755 })
    await this.discard()
    const exactMode = mode ?? old?.mode
    const newMode = readsKeys ? newModes.withKeys : newModes.withoutKeys
    // Exclusive creation does not follow a link that another user has planted.
    const handle = await fs.open(this.staged, 'wx', exactMode === undefined ? newMode : 0o600)
    try {
      if (isPrivate) await makePrivate(this.staged)
      else if (mode === undefined && wasShared === false && platform.files.isShared(this.staged))
        throw new MusterError(
          'TEMPLATE_FILE',
          'the destination is private, and a new file would inherit wider permissions; restrict its directory, or set "perms"',
        )
      await handle.writeFile(content)
      // Only root can preserve another user's ownership.
      if (old !== undefined) await handle.chown(old.uid, old.gid).catch(() => undefined)
      if (uid !== undefined || gid !== undefined) await handle.chown(uid ?? -1, gid ?? -1)
      // On Windows, a mode could only make the file read-only, after which it could not be replaced.
      if (!inheritsPermissions() && exactMode !== undefined) await handle.chmod(exactMode & 0o7777)
      await handle.sync()
    } finally {
      await handle.close()
    }
    return true
  }

  /** Replaces the destination with the staged file. Call {@link flush} afterwards. */
  async commit(): Promise<void> {
    if (this.#definition.command.length > 0) {
      await fs.writeFile(this.marker, '', { flag: 'wx' }).catch((error: unknown) => {
        if (errorCode(error) !== 'EEXIST') throw error
      })
      await this.flush()
    }
    if (this.#definition.backup) {
      await fs.rm(`${this.#file}.bak`, { force: true })
      await unlessMissing(fs.link(this.#file, `${this.#file}.bak`))
    }
    await renameOver(this.staged, this.#file)
    if (inheritsPermissions()) this.#committedAt = (await statDestination(this.#file))?.ctimeMs
  }

  /** Describes the error of a write. Never rejects. */
  async explain(error: unknown): Promise<string> {
    const isSystemError = !(error instanceof MusterError)
    return isSystemError && (await isMountPoint(this.#file))
      ? `${this.#file} is a mount point, which cannot be replaced; mount its directory instead of the single file`
      : errorMessage(error) + writeHint(error)
  }

  flush(): Promise<void> {
    return flushFolder(path.dirname(this.#file))
  }

  async discard(): Promise<void> {
    await unlessMissing(fs.unlink(this.staged))
  }
}
