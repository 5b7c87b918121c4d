// Lists and hashes the deployed directories. It follows no symbolic link below their parent.
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { revisionFileName } from '../../config/index.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { decodeText } from '../../lib/text/decode-text.js'
import {
  isRsyncTemporary,
  manifestTooLarge,
  maxManifestBytes,
  maxManifestEntries,
  type Manifest,
  type ManifestFile,
} from '../../model/manifest.js'

/** The event loop hashes this much at a time. */
const chunkBytes = 256 * 1024
const maxRevisionBytes = 4096

/** @throws MusterError MANIFEST_TOO_LARGE */
export async function scanDirectories(
  parent: string,
  host: string,
  loadsCommon: boolean,
): Promise<Pick<Manifest, 'Revision' | 'Files'>> {
  // The operator has named the parent, so it may be a link.
  const realParent = await fs.promises.realpath(parent).catch(() => parent)
  const scan = new Scan(realParent, `hosts/${host}/${revisionFileName}`)
  if (loadsCommon) await scan.add('common', 'directory')
  await scan.add(`hosts/${host}`, 'directory')
  // Read last, so that a copy that has started during the scan shows.
  const Revision = await scan.readRevision().catch(() => null)
  return { Revision, Files: scan.files.sort((a, b) => (a.Path < b.Path ? -1 : 1)) }
}

type Kind = 'directory' | 'file' | 'other'

/** Paths are relative to the parent, and have slashes. */
class Scan {
  readonly files: ManifestFile[] = []
  readonly #parent: string
  readonly #revisionFile: string
  readonly #buffer = Buffer.allocUnsafe(chunkBytes)
  #entries = 0
  #bytes = 0

  constructor(parent: string, revisionFile: string) {
    this.#parent = parent
    this.#revisionFile = revisionFile
  }

  async add(entry: string, kind: Kind): Promise<void> {
    const unreadable = { Path: entry, Executable: false, Hash: '' }
    try {
      if (kind === 'directory') await this.#addDirectory(entry)
      else this.files.push(kind === 'file' ? await this.#hash(entry) : unreadable)
    } catch (error) {
      // A limit, or a shortage of the agent, says nothing about the file.
      if (error instanceof MusterError || ['EMFILE', 'ENFILE', 'ENOMEM'].includes(errorCode(error) ?? '')) throw error
      // A name that is not UTF-8 is listed with U+FFFD, and cannot be opened although the file exists.
      const isGone = errorCode(error) === 'ENOENT' && !entry.includes('\uFFFD')
      if (!isGone) this.files.push(unreadable)
    }
  }

  readRevision(): Promise<string | null> {
    return this.#withFile(this.#revisionFile, async handle => {
      const { bytesRead } = await handle.read(this.#buffer, 0, maxRevisionBytes + 1)
      if (bytesRead > maxRevisionBytes) return null
      return decodeText(this.#buffer.subarray(0, bytesRead), revisionFileName).trim()
    })
  }

  async #addDirectory(directory: string): Promise<void> {
    await this.#assertNoLink(directory)
    const children = new Map<string, Kind>()
    for await (const child of await fs.promises.opendir(path.join(this.#parent, directory))) {
      const entry = `${directory}/${child.name}`
      if (entry === this.#revisionFile) continue
      if (++this.#entries > maxManifestEntries) throw manifestTooLarge()
      const kind = kindOf(child)
      // With the slash, only `.~tmp~` matches: a directory is never `.NAME.XXXXXX`.
      if (!isRsyncTemporary(kind === 'directory' ? `${entry}/` : entry)) children.set(entry, kind)
    }
    for (const [entry, kind] of children) await this.add(entry, kind)
  }

  #hash(file: string): Promise<ManifestFile> {
    return this.#withFile(file, async (handle, { mode, size }) => {
      if (this.#bytes + size > maxManifestBytes) throw manifestTooLarge()
      const hash = createHash('sha256')
      for (;;) {
        const { bytesRead } = await handle.read(this.#buffer, 0, chunkBytes)
        if (bytesRead === 0) return { Path: file, Executable: (mode & 0o100) !== 0, Hash: hash.digest('hex') }
        // The file may grow while it is read.
        this.#bytes += bytesRead
        if (this.#bytes > maxManifestBytes) throw manifestTooLarge()
        hash.update(this.#buffer.subarray(0, bytesRead))
      }
    })
  }

  /** Rejects unless the file is a regular one. It may have been replaced by a link or a FIFO since it was listed. */
  async #withFile<Result>(
    file: string,
    read: (handle: fs.promises.FileHandle, stats: fs.Stats) => Promise<Result>,
  ): Promise<Result> {
    const { O_RDONLY, O_NOFOLLOW, O_NONBLOCK } = fs.constants
    const handle = await fs.promises.open(path.join(this.#parent, file), O_RDONLY | O_NOFOLLOW | O_NONBLOCK)
    try {
      const [stats] = await Promise.all([handle.stat(), this.#assertNoLink(file)])
      if (!stats.isFile()) throw new Error(`${file} is no regular file`)
      return await read(handle, stats)
    } finally {
      await handle.close()
    }
  }

  async #assertNoLink(entry: string): Promise<void> {
    const absolute = path.join(this.#parent, entry)
    if (path.relative(absolute, await fs.promises.realpath(absolute)) !== '')
      throw new Error(`${entry} is behind a symbolic link`)
  }
}

function kindOf(entry: fs.Dirent): Kind {
  if (entry.isDirectory()) return 'directory'
  return entry.isFile() ? 'file' : 'other'
}
