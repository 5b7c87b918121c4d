// Reads the files of commits as git stores them.
import { hash } from 'node:crypto'
import { posix } from 'node:path'
import { memoize } from '../../lib/data/memoize.js'
import { MusterError } from '../../lib/errors.js'
import {
  assertCopyableName,
  isEditorLock,
  linkLoop,
  maxDeployedFiles,
  tooManyFiles,
  unusable,
  type FileSource,
  type SourceFile,
} from '../layout/file-source.js'
import type { Git } from './git.js'

/** As on Linux. */
const maxLinks = 40

const kinds = { '40000': 'directory', '120000': 'link', '160000': 'submodule', '100755': 'program' } as const

interface Entry {
  readonly kind: (typeof kinds)[keyof typeof kinds] | 'file'
  readonly id: string
}

/** An entry with the directory above it, to which a link is relative. */
interface Located {
  readonly entry: Entry
  /** From the top of the repository, after following links. */
  readonly realPath: string
  readonly parent?: Located
}

type Blob = Pick<SourceFile, 'content' | 'hash'>

/** Caches all that it reads, since most trees and files are the same in many commits. */
export class Trees {
  readonly #git: Git

  constructor(git: Git) {
    this.#git = git
  }

  /** Paths are relative to the top of the repository. Only one call to any source may be in flight. */
  sourceOf(commit: string): FileSource {
    return {
      namesIn: path => this.#namesIn(commit, path),
      filesIn: path => this.#filesIn(commit, path),
      fileAt: async path => {
        const found = await this.#find(commit, path)
        return found === undefined || found.entry.kind === 'directory' ? undefined : this.#fileOf(found, path)
      },
    }
  }

  async #namesIn(commit: string, path: string): Promise<ReadonlyMap<string, boolean> | undefined> {
    const directory = await this.#find(commit, path)
    if (directory?.entry.kind !== 'directory') return undefined
    const names = new Map<string, boolean>()
    for (const name of (await this.#entriesOf(directory.entry.id)).keys())
      names.set(name, (await this.#child(directory, name, `${path}/${name}`))?.entry.kind === 'directory')
    return names
  }

  async #filesIn(commit: string, path: string): Promise<readonly SourceFile[] | undefined> {
    const files: SourceFile[] = []
    const visit = async (at: Located, current: string, above: readonly string[]): Promise<void> => {
      const { kind, id } = at.entry
      if (files.length === maxDeployedFiles) throw tooManyFiles(path)
      if (kind !== 'directory') return void files.push(await this.#fileOf(at, current))
      if (above.includes(id)) throw linkLoop(current)
      for (const name of (await this.#entriesOf(id)).keys()) {
        const child = await this.#child(at, name, `${current}/${name}`)
        if (child !== undefined) await visit(child, `${current}/${name}`, [...above, id])
      }
    }
    const directory = await this.#find(commit, path)
    if (directory?.entry.kind !== 'directory') return undefined
    await visit(directory, path, [])
    return files
  }

  async #fileOf({ entry, realPath }: Located, source: string): Promise<SourceFile> {
    return { ...(await this.#blobOf(entry.id)), source, realPath, isProgram: entry.kind === 'program' }
  }

  readonly #blobOf = memoize(async (id: string): Promise<Blob> => {
    const { content } = await this.#read(id)
    return { content, hash: hash('sha256', content) }
  })

  async #find(commit: string, path: string): Promise<Located | undefined> {
    let at: Located | undefined = { entry: await this.#topOf(commit), realPath: '' }
    for (const name of path.split('/')) at = at && (await this.#child(at, name, path))
    return at
  }

  /**
   * Follows links. Resolves with undefined if the directory has no such name.
   * @param path for messages
   */
  async #child(parent: Located, name: string, path: string, links = { count: 0 }): Promise<Located | undefined> {
    const { entry, realPath } = parent
    const child = entry.kind === 'directory' ? (await this.#entriesOf(entry.id)).get(name) : undefined
    if (child !== undefined) assertCopyableName(name, path)
    if (isEditorLock(name)) return undefined
    if (child?.kind === 'submodule') throw unusable(path, 'is a submodule', 'commit its files to this repository')
    if (child?.kind !== 'link') return child && { entry: child, realPath: posix.join(realPath, name), parent }
    const target = (await this.#blobOf(child.id)).content.toString()
    const broken = (reason: string): MusterError =>
      unusable(
        path,
        `is a link to ${JSON.stringify(target)}, which ${reason}`,
        'link by a relative path to a file in the commit',
      )
    if (++links.count > maxLinks) throw broken('leads into a loop')
    if (target.startsWith('/')) throw broken('is outside the commit')
    let at = parent
    for (const step of target.split('/').filter(one => one !== '' && one !== '.')) {
      const next = step === '..' ? at.parent : await this.#child(at, step, path, links)
      if (next === undefined) throw broken(step === '..' ? 'is outside the commit' : 'is not in the commit')
      at = next
    }
    return at
  }

  readonly #topOf = memoize(async (commit: string): Promise<Entry> => {
    const { id } = await this.#read(`${commit}^{tree}`)
    return { kind: 'directory', id }
  })

  readonly #entriesOf = memoize(async (id: string) => parseTree((await this.#read(id)).content, id.length / 2))

  async #read(name: string) {
    const object = await this.#git.read(name)
    if (object !== undefined) return object
    throw new MusterError('DEPLOY_GIT', `the repository lacks the object ${name}`, { hint: '"git fsck" checks it' })
  }
}

/** Each entry is a mode, a space, a name, a zero byte and a binary ID. */
function parseTree(tree: Buffer, idBytes: number): ReadonlyMap<string, Entry> {
  const entries = new Map<string, Entry>()
  for (let at = 0; at < tree.length;) {
    const space = tree.indexOf(0x20, at)
    const end = tree.indexOf(0, space)
    if (space < 0 || end < 0) break
    const mode = tree.toString('latin1', at, space)
    at = end + 1 + idBytes
    const kind = Object.hasOwn(kinds, mode) ? kinds[mode as keyof typeof kinds] : 'file'
    entries.set(tree.toString('utf8', space + 1, end), { kind, id: tree.toString('hex', end + 1, at) })
  }
  return entries
}
