import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { serviceAccount } from '../../auto-join/index.js'
import { isSecretDataFile } from './secret-data-files.js'
import { tryParseObject } from '../../lib/data/plain-data.js'
import { canonicalPath, isInside } from '../../lib/fs/paths.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { cliSettingsFiles } from '../../lib/process/cli-settings-files.js'
import { parseSnapshotName } from '../../model/snapshot-name.js'
import type { Settings } from '../settings.js'
import type { Declared } from '../types.js'
import { PrivateIndex, type PrivatePaths } from './private-index.js'
import { unlessThrows } from '../../lib/errors.js'

/** A shorter secret may occur in a value by chance. */
const shortestSecret = 16
/** An index is used for this many times as long as it took to build, which bounds its share of the CPU. */
const indexLifetime = 10
/** PROC_SUPER_MAGIC in statfs(2). */
const procFileSystem = 0x9fa0

const descriptions = {
  config: 'a configuration file of the agent',
  secret: 'a secret file of the agent',
  data: "part of the agent's data directory",
  snapshot: 'a snapshot of the cluster',
  process: 'the state of a process',
} as const

/** Recognizes what an agent must never publish as a key: its own files, however they are reached, and its secrets. */
export class PrivateFiles {
  /** Equal for two instances that recognize the same. */
  readonly id: string
  readonly #paths: PrivatePaths
  readonly #secrets: readonly string[]
  #cached: { readonly index: PrivateIndex; readonly expiresAt: number } | undefined

  /** @param settings those in force */
  constructor({ configFiles, access }: Pick<Declared, 'configFiles' | 'access'>, settings: Settings) {
    const { paths, format, secretFiles: written } = configFiles
    const { tls, etcd, acl, encryption, mirror, sources, dataDir, joinTokenFile } = settings
    // These can be in force although no file has them any more, as before a restart.
    const ofTokens = [...access.values()].flatMap(({ definition: one }) => ('secretFile' in one ? one.secretFile : []))
    const named = [tls.https.keyFile, tls.internalRpc.keyFile, etcd.keyFile, joinTokenFile, ...ofTokens, ...written]
    const secretFiles = [...new Set(named)].filter(file => file !== '')
    const secrets = [encryption.encrypt, mirror.token, etcd.password, sources.docker.token]
    this.#paths = { config: paths, format, secretFiles, dataDir }
    this.#secrets = [...secrets, ...Object.values(acl.tokens)].filter(({ length }) => length >= shortestSecret)
    this.id = createHash('sha256')
      .update(JSON.stringify([this.#paths, this.#secrets]))
      .digest('hex')
  }

  /** Whether a value contains a token, password or key of the agent's settings, as a copy of a config file does. */
  hasSecret(value: Buffer): boolean {
    return this.#secrets.some(secret => value.includes(secret))
  }

  /**
   * Returns what a file is, or undefined if it may be published.
   * @param real its path without links
   */
  describe(real: string, identity?: string): string | undefined {
    const found = this.#index.find(real, identity)
    if (found !== undefined) return descriptions[found.kind]
    if (parseSnapshotName(path.basename(real)) !== undefined) return descriptions.snapshot
    return isProcessFile(real) ? descriptions.process : undefined
  }

  /**
   * Like {@link describe}. Below a source that is written to include a config directory, as `.` is, only the config
   * files are private. If a link leads there instead, none of the other files was meant to be published either.
   */
  describeDirectory(real: string, source: string): string | undefined {
    const paths = this.#index.configPathsOf(real)
    if (paths.length > 0 && !paths.some(one => isInside(source, path.resolve(one))))
      return 'a configuration directory of the agent'
    if (this.#index.isInData(real)) return descriptions.data
    return isProcessFile(real) ? descriptions.process : undefined
  }

  /**
   * Whether a value is that of a private file.
   * @param name the path of the file within its directory of keys; '' for a single file
   */
  isOriginOf(value: Buffer, file: string, name: string): boolean {
    if (!fs.existsSync(file)) return false
    const real = canonicalPath(file)
    const found = this.#index.find(real)
    if (found === undefined) return isProcessFile(real) && value.includes(0)
    if (found.kind === 'data' && !isSecretDataFile(found.name)) return false
    // The agent's data has changed since it was published.
    if (found.kind === 'data' && path.posix.basename(found.name) === path.posix.basename(name)) return true
    return unlessThrows(() => readSmallFileBytes(real, value.length)?.equals(value) === true) ?? false
  }

  get #index(): PrivateIndex {
    const startedAt = performance.now()
    if (this.#cached === undefined || startedAt >= this.#cached.expiresAt || this.#cached.index.isOutdated) {
      const secretFiles = [...this.#paths.secretFiles, ...conventionalSecretFiles()]
      const index = new PrivateIndex({ ...this.#paths, secretFiles })
      this.#cached = { index, expiresAt: startedAt + indexLifetime * (performance.now() - startedAt) }
    }
    return this.#cached.index
  }
}

/** The token of a Kubernetes pod, and the settings of the command line, which may hold a token too. */
function conventionalSecretFiles(): readonly string[] {
  const hasSettings = (file: string): boolean =>
    path.basename(file) !== 'package.json' || tryParseObject(tryReadFile(file) ?? '')?.muster !== undefined
  return [`${serviceAccount}/token`, ...cliSettingsFiles(workingDirectory(), process.env)].filter(
    file => fs.existsSync(file) && hasSettings(file),
  )
}

function workingDirectory(): string | undefined {
  // It has been deleted.
  return unlessThrows(() => process.cwd())
}

/** Such as `/proc/self/environ`, wherever it is mounted. Files such as `/proc/version` are public. */
function isProcessFile(real: string): boolean {
  return unlessThrows(() => !/^\/proc\/\D/.test(real) && fs.statfsSync(real).type === procFileSystem) ?? false
}
