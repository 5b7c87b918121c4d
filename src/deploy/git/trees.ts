// Reads the files of commits as git stores them.
import { MusterError } from '../../lib/errors.js'
import type { Git } from './git.js'

/** As on Linux. */
const maxLinks = 40
/** In `common` or the directory of one host. Links to directories can multiply a few files without bound. */
const maxDeployedFiles = 100_000

const kinds = { '40000': 'directory', '120000': 'link', '160000': 'submodule', '100755': 'program' } as const

interface Entry {
  readonly kind: (typeof kinds)[keyof typeof kinds] | 'file'
  readonly id: string
}

export interface TreeFile {
  /** Relative to the top of the repository, with slashes. */
  readonly path: string
  /** Of its content. */
  readonly id: string
  readonly isProgram: boolean
}

/** An entry with the directories above it, the top first. Links are relative to those. */
interface Located {
  readonly entry: Entry
  readonly parents: readonly Entry[]
}

/** Caches all that it reads, since most trees and files are the same in many commits. */
export class Trees {
  readonly #git: Git
  readonly #contents = new Map<string, Buffer>()
  readonly #directories = new Map<string, ReadonlyMap<string, Entry>>()
  readonly #tops = new Map<string, Entry>()

  constructor(git: Git) {
    this.#git = git
  }

  /** Returns the same string for commits whose `common` and `hosts` are the same trees. */
  async identityOf(commit: string): Promise<string> {
    const top = await this.#entriesOf(await this.#topOf(commit))
    return `${top.get('common')?.id} ${top.get('hosts')?.id}`
  }

  /** Returns the names in a directory, each with whether it is a directory. Undefined if there is no such directory. */
  async namesIn(commit: string, path: string): Promise<ReadonlyMap<string, boolean> | undefined> {
    const directory = await this.#find(commit, path)
    if (directory === undefined) return undefined
    const names = new Map<string, boolean>()
    for (const name of (await this.#entriesOf(directory.entry)).keys())
      names.set(name, (await this.#child(directory, name, `${path}/${name}`))?.entry.kind === 'directory')
    return names
  }

  /**
   * Returns the files below a directory, with the targets of links in place of the links. Undefined if there is no such
   * directory.
   * @throws MusterError DEPLOY_FILES
   */
  async filesIn(commit: string, path: string): Promise<readonly TreeFile[] | undefined> {
    const files: TreeFile[] = []
    const visit = async (at: Located, current: string, above: readonly string[]): Promise<void> => {
      const { kind, id } = at.entry
      if (files.length === maxDeployedFiles)
        throw unusable(path, `has more than ${maxDeployedFiles} files`, 'deploy fewer files')
      if (kind !== 'directory') return void files.push({ path: current, id, isProgram: kind === 'program' })
      if (above.includes(id)) throw unusable(current, 'is a link to a directory that contains it', 'delete the link')
      for (const name of (await this.#entriesOf(at.entry)).keys()) {
        const child = await this.#child(at, name, `${current}/${name}`)
        if (child !== undefined) await visit(child, `${current}/${name}`, [...above, id])
      }
    }
    const directory = await this.#find(commit, path)
    if (directory !== undefined) await visit(directory, path, [])
    return directory && files
  }

  async contentOf(id: string): Promise<Buffer> {
    const content = this.#contents.get(id) ?? (await this.#read(id)).content
    this.#contents.set(id, content)
    return content
  }

  async #find(commit: string, path: string): Promise<Located | undefined> {
    let at: Located | undefined = { entry: await this.#topOf(commit), parents: [] }
    for (const name of path.split('/')) at = at && (await this.#child(at, name, path))
    return at?.entry.kind === 'directory' ? at : undefined
  }

  /**
   * Follows links. Resolves with undefined if the directory has no such name.
   * @param path for messages
   */
  async #child(
    { entry, parents }: Located,
    name: string,
    path: string,
    links = { count: 0 },
  ): Promise<Located | undefined> {
    const child = entry.kind === 'directory' ? (await this.#entriesOf(entry)).get(name) : undefined
    // git itself checks names only when it writes a work tree.
    if (child !== undefined && /^\.{0,2}$|[/\\\ufffd]/.test(name))
      throw unusable(path, 'has a name that cannot be copied', 'use a name in UTF-8, without a backslash')
    if (child?.kind === 'submodule') throw unusable(path, 'is a submodule', 'commit its files to this repository')
    if (child?.kind !== 'link') return child && { entry: child, parents: [...parents, entry] }
    const target = (await this.contentOf(child.id)).toString()
    const broken = (reason: string): MusterError =>
      unusable(
        path,
        `is a link to ${JSON.stringify(target)}, which ${reason}`,
        'link by a relative path to a file in the commit',
      )
    if (++links.count > maxLinks) throw broken('leads into a loop')
    if (target.startsWith('/')) throw broken('is outside the commit')
    let at: Located = { entry, parents }
    for (const step of target.split('/').filter(one => one !== '' && one !== '.')) {
      const parent = at.parents.at(-1)
      const next: Located | undefined =
        step === '..'
          ? parent && { entry: parent, parents: at.parents.slice(0, -1) }
          : await this.#child(at, step, path, links)
      if (next === undefined) throw broken(step === '..' ? 'is outside the commit' : 'is not in the commit')
      at = next
    }
    return at
  }

  async #topOf(commit: string): Promise<Entry> {
    const top = this.#tops.get(commit) ?? { kind: 'directory', id: (await this.#read(`${commit}^{tree}`)).id }
    this.#tops.set(commit, top)
    return top
  }

  async #entriesOf({ id }: Entry): Promise<ReadonlyMap<string, Entry>> {
    const entries = this.#directories.get(id) ?? parseTree((await this.#read(id)).content, id.length / 2)
    this.#directories.set(id, entries)
    return entries
  }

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

export const unusable = (path: string, reason: string, hint: string): MusterError =>
  new MusterError('DEPLOY_FILES', `${JSON.stringify(path)} ${reason}`, { hint })
