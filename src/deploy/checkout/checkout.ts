// Validates and compares the files of hosts in a temporary directory. Hosts with the same files share the work.
import { hash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { decodeFile, isConfigFile, LoadCache, type ConfigLoadOptions, type Validation } from '../../config/index.js'
import { nextTurn } from '../../lib/async/next-turn.js'
import { memoizeWeakly } from '../../lib/data/memoize.js'
import type { HostFiles, Tree } from '../layout/host-files.js'
import { OtherFiles } from '../stages/other-files.js'
import { compareHost, type HostComparison } from './compare-host.js'
import { Unpacked, type Location } from './unpacked.js'
import { nodeNameErrors, validateHost, type HostValidation } from './validate-host.js'
import { writeFiles } from './write-files.js'

export interface CheckoutDeps {
  /** Exists, and is deleted by the caller. */
  readonly directory: string
  readonly target: string
  readonly options: Pick<ConfigLoadOptions, 'expandFrom'>
  readonly signal: AbortSignal
}

export interface Machine {
  readonly name: string
  /** Undefined if it is unknown. The files may then have all that a server may have. */
  readonly isServer: boolean | undefined
  readonly files: HostFiles
}

/** Only one call may be in flight, and each host may have only one old version. */
export class Checkout {
  readonly #deps: CheckoutDeps
  readonly #directory: string
  readonly #cache = new LoadCache()
  readonly #otherFiles = new OtherFiles()
  readonly #written = new Set<string>()
  readonly #validations = new Map<string, HostValidation>()
  readonly #comparisons = new Map<string, ReturnType<typeof compareHost>>()

  constructor(deps: CheckoutDeps) {
    this.#deps = deps
    this.#directory = fs.mkdtempSync(path.join(deps.directory, 'checkout-')).replaceAll(path.sep, '/')
  }

  /** Its diagnostics and files have the paths of the fleet. */
  async validate(machine: Machine): Promise<Validation> {
    const { files, isServer } = machine
    const unpacked = await this.#unpack(files, this.#locationOf(machine, files))
    const key = `${unpacked.side.paths.join()} ${isServer ?? true}`
    const validation = this.#validations.get(key) ?? (await validateHost(unpacked, await this.#loadOptions(machine)))
    this.#validations.set(key, validation)
    return {
      ...validation,
      diagnostics: [...validation.diagnostics, ...nodeNameErrors(validation, machine.name)].map(one =>
        unpacked.restore(one),
      ),
      get files() {
        return validation.files.map(file => unpacked.sourceOf(file))
      },
    }
  }

  async compare(machine: Machine, old: HostFiles): Promise<HostComparison> {
    const location = this.#locationOf(machine, old)
    // The paths below the target refer to the new files on both sides, so that they compare as equal.
    const oldRoot = `${this.#directory}/old-${shortHash(old.common.identity, location.root)}`
    const sides = {
      before: await this.#unpack(old, { ...location, root: oldRoot }),
      after: await this.#unpack(machine.files, location),
    }
    const key = `${sides.before.side.paths.join()} ${machine.isServer ?? true}`
    const forHost = this.#comparisons.get(key) ?? compareHost(sides, await this.#loadOptions(machine), this.#otherFiles)
    this.#comparisons.set(key, forHost)
    return forHost(machine.name, sides)
  }

  #locationOf({ name, files }: Machine, old: HostFiles): Location {
    const root = `${this.#directory}/new-${shortHash(files.common.identity)}`
    const needsName = [files, old].some(({ common, own }) => namesHostDirectory(common) || namesHostDirectory(own))
    return {
      root,
      // The name may be a pattern that stands for its hosts.
      name: needsName ? name.replaceAll(/[*?]/g, '_') : shortHash(files.own.identity, old.own.identity),
      localTarget: root,
      target: this.#deps.target,
    }
  }

  async #unpack(files: HostFiles, location: Location): Promise<Unpacked> {
    await this.#write(`${location.root}/common`, files.common, location)
    await this.#write(`${location.root}/hosts/${location.name}`, files.own, location)
    return new Unpacked(location, files)
  }

  /** Config files name scripts and sources by their paths on the machine. Here, those point to the unpacked files. */
  async #write(directory: string, { files }: Tree, { target, localTarget }: Location): Promise<void> {
    if (this.#written.has(directory)) return
    this.#written.add(directory)
    const localized = [...files].map(([name, file]) => {
      const decoded = isLoaded(name) ? decodeFile(name, file.content) : undefined
      if (decoded?.ok !== true) return [name, file] as const
      const text = decoded.text.replaceAll(`${target}/`, () => `${localTarget}/`)
      return [name, { ...file, content: Buffer.from(text) }] as const
    })
    await writeFiles(directory, localized, this.#deps.signal)
  }

  /** Yields first, so that the lock is renewed, and an interrupt is noticed. */
  async #loadOptions({ isServer = true }: Machine): Promise<ConfigLoadOptions> {
    await nextTurn()
    this.#deps.signal.throwIfAborted()
    return { ...this.#deps.options, isServer, cache: this.#cache }
  }
}

const shortHash = (...parts: readonly string[]): string => hash('sha256', parts.join()).slice(0, 16)

const isLoaded = (name: string): boolean => !name.includes('/') && isConfigFile(name)

/** Such files may be valid for one host, and not for another. */
const namesHostDirectory = memoizeWeakly(({ files }: Tree): boolean =>
  [...files].some(([name, { content }]) => isLoaded(name) && content.includes('hosts/')),
)
