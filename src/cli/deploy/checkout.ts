// Unpacks a commit and the bases of its hosts into a temporary directory, to validate and compare them.
import { hash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import {
  compareTarget,
  isConfigFile,
  mergeDiagnostics,
  report,
  validatePaths,
  type Diagnostic,
  type Highlight,
  type PlanTarget,
} from '../../config/index.js'
import {
  declaredNames,
  hostChanges,
  hostDifference,
  OtherFiles,
  unusable,
  writeFiles,
  type Host,
  type TreeFile,
  type Trees,
} from '../../deploy/index.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { errorCode, MusterError } from '../../lib/errors.js'
import { tryReadForDisplay } from '../../lib/fs/try-read-file.js'
import { compareText } from '../../lib/text/text-order.js'
import { shortCommit } from '../../model/revision.js'
import { allDiagnostics } from '../config/all-diagnostics.js'

/** How the files begin that Git LFS and git-crypt store in place of the real ones. */
const filteredContent = /^(?:version https:\/\/git-lfs\.github\.com\/|\0GITCRYPT\0)/

export interface CheckoutDeps {
  readonly trees: Trees
  /** Exists, and is deleted by the caller. */
  readonly directory: string
  readonly target: string
  readonly signal: AbortSignal
}

export type ComparedHost = Pick<Host, 'name' | 'changes' | 'before' | 'isBeforeIncomplete' | 'after'>

export class Checkout {
  readonly commit: string
  readonly #deps: CheckoutDeps
  readonly #root: string
  readonly #common: readonly TreeFile[]
  readonly #hosts: ReadonlyMap<string, readonly TreeFile[]>

  /** @throws MusterError DEPLOY_FILES */
  static async unpack(commit: string, deps: CheckoutDeps): Promise<Checkout> {
    const { trees } = deps
    const common = await trees.filesIn(commit, 'common')
    const entries = [...((await trees.namesIn(commit, 'hosts')) ?? [])].filter(([name]) => !name.startsWith('.'))
    const names = entries.filter(([, isDirectory]) => isDirectory).map(([name]) => name)
    if (common === undefined || names.length === 0)
      throw new MusterError(
        'DEPLOY_FILES',
        `the commit ${shortCommit(commit)} has no directory ${common === undefined ? 'common' : 'hosts/NAME'}`,
        {
          hint: 'commit common/, and hosts/NAME/ for each node, at the top of the repository; put a file empty.json5 with {} into each that has no other file',
        },
      )
    const [stray] = entries.find(([name, isDirectory]) => !isDirectory && isConfigFile(name)) ?? []
    if (stray !== undefined)
      throw unusable(`hosts/${stray}`, 'would reach no machine', 'move it into common or hosts/NAME')
    const hosts = new Map<string, readonly TreeFile[]>()
    for (const name of names.sort(compareText)) hosts.set(name, (await trees.filesIn(commit, `hosts/${name}`)) ?? [])
    const files = [...common, ...[...hosts.values()].flat()]
    for (const { path: file, id } of files)
      if (filteredContent.test((await trees.contentOf(id)).toString('latin1', 0, 40)))
        throw unusable(
          file,
          'is stored through a git filter, which deploy does not run',
          'commit the file itself, or deliver it in another way',
        )
    const checkout = new Checkout(commit, deps, common, hosts)
    await checkout.#write(checkout.#root, files)
    return checkout
  }

  private constructor(
    commit: string,
    deps: CheckoutDeps,
    common: readonly TreeFile[],
    hosts: ReadonlyMap<string, readonly TreeFile[]>,
  ) {
    this.commit = commit
    this.#deps = deps
    this.#root = fs.mkdtempSync(path.join(deps.directory, 'new-'))
    this.#common = common
    this.#hosts = hosts
  }

  /** In alphabetical order. */
  get hosts(): readonly string[] {
    return [...this.#hosts.keys()]
  }

  /** The files that a machine gets. */
  filesOf(host: string): readonly TreeFile[] {
    return [...this.#common, ...(this.#hosts.get(host) ?? [])]
  }

  /** Returns the report of `validate -strict -each`, or undefined if every host is valid. */
  async validate(highlight: Highlight): Promise<string | undefined> {
    const files = new Set<string>()
    const validated = []
    for (const host of this.hosts) {
      await this.#yield()
      const validation = validatePaths(pathsOf(this.#root, host))
      for (const file of validation.files) files.add(file)
      validated.push({ own: path.join(this.#root, 'hosts', host), diagnostics: await allDiagnostics(validation, []) })
    }
    const diagnostics = mergeDiagnostics(validated)
    if (diagnostics.length === 0) return undefined
    const original = (text: string): string => text.replaceAll(this.#localTarget, () => `${this.#deps.target}/`)
    const written = diagnostics.map(diagnostic => withOriginalColumn(diagnostic, original))
    const sourceOf = (file: string): string => original(tryReadForDisplay(file) ?? '')
    return report('text', { diagnostics: written, files: [...files], sourceOf, highlight }).replaceAll(
      this.#root + path.sep,
      '',
    )
  }

  /** Compares each host with its own base, which is a commit ID or undefined. */
  async compare(baseOf: (host: string) => string | undefined): Promise<readonly ComparedHost[]> {
    const oldRoots = new OldRoots(fs.mkdtempSync(path.join(this.#deps.directory, 'old-')))
    const otherFiles = new OtherFiles()
    const compared = []
    for (const name of this.hosts) {
      await this.#yield()
      const before = await this.#unpackBase(name, baseOf(name), oldRoots)
      const after = { root: this.#root, checkout: this.#root, paths: pathsOf(this.#root, name) }
      const target = { host: name, before, after }
      const { comparison, oldDiagnostics } = compareTarget(target, {})
      compared.push({
        name,
        difference: hostDifference(target, comparison, otherFiles),
        before: before.paths.length === 0 ? undefined : declaredNames(name, comparison.before),
        isBeforeIncomplete: before.paths.length === 0 || oldDiagnostics.length > 0,
        after: declaredNames(name, comparison.after),
      })
    }
    const changes = hostChanges(compared.map(({ difference }) => difference))
    return compared.flatMap(({ difference: _, ...host }, at) =>
      changes.slice(at, at + 1).map(one => ({ ...host, changes: one })),
    )
  }

  /** What replaces `-target` in the config files. */
  get #localTarget(): string {
    return `${this.#root.replaceAll(path.sep, '/')}/`
  }

  /** Returns a side without paths if the base has no usable files for the host. */
  async #unpackBase(host: string, base: string | undefined, roots: OldRoots): Promise<PlanTarget['before']> {
    const { trees } = this.#deps
    const none = { root: roots.directory, checkout: roots.directory, paths: [] }
    if (base === undefined) return none
    try {
      const own = await trees.filesIn(base, `hosts/${host}`)
      if (own === undefined) return none
      const common = (await trees.filesIn(base, 'common')) ?? []
      const { root, isNew } = roots.withCommon(common)
      await this.#write(root, isNew ? [...common, ...own] : own)
      return { root, checkout: root, paths: pathsOf(root, host).slice(common.length === 0 ? 1 : 0) }
    } catch (error) {
      // Nothing in a base may prevent the deployment of its fix.
      if (errorCode(error) !== 'DEPLOY_FILES') throw error
      return none
    }
  }

  /** Config files name scripts and sources by their paths on the machine. Here, those point to the unpacked commit. */
  #write(root: string, files: readonly TreeFile[]): Promise<void> {
    const { trees, target, signal } = this.#deps
    const local = Buffer.from(this.#localTarget).toString('latin1')
    const onMachine = Buffer.from(`${target}/`).toString('latin1')
    const contentOf = async ({ path: file, id }: TreeFile): Promise<Buffer> => {
      const content = await trees.contentOf(id)
      if (!isConfigFile(path.basename(file))) return content
      return Buffer.from(
        content.toString('latin1').replaceAll(onMachine, () => local),
        'latin1',
      )
    }
    return writeFiles(root, files, contentOf, signal)
  }

  /** Lets the lock be renewed, and an interrupt be noticed. */
  async #yield(): Promise<void> {
    await nextTurn()
    this.#deps.signal.throwIfAborted()
  }
}

const pathsOf = (root: string, host: string): readonly string[] => [
  path.join(root, 'common'),
  path.join(root, 'hosts', host),
]

/** @param original restores the text of a file as the commit has it */
function withOriginalColumn(diagnostic: Diagnostic, original: (text: string) => string): Diagnostic {
  const { at } = diagnostic
  const line = at && tryReadForDisplay(at.file)?.split(/\r\n|[\n\r]/)[at.line - 1]
  if (at === undefined || line === undefined) return diagnostic
  return { ...diagnostic, at: { ...at, column: original(line.slice(0, at.column - 1)).length + 1 } }
}

/** Each host has one base, so hosts whose bases have the same `common` can share a directory. */
class OldRoots {
  readonly directory: string
  readonly #roots = new Map<string, string>()

  constructor(directory: string) {
    this.directory = directory
  }

  withCommon(files: readonly TreeFile[]): { readonly root: string; readonly isNew: boolean } {
    const key = hash('sha256', JSON.stringify(files))
    const known = this.#roots.get(key)
    const root = known ?? path.join(this.directory, String(this.#roots.size))
    this.#roots.set(key, root)
    return { root, isNew: known === undefined }
  }
}
