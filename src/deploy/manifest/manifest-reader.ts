import path from 'node:path'
import { isDirectoryOfNode } from '../../config/index.js'
import type { Manifest } from '../../model/manifest.js'
import { scanDirectories } from './scan.js'

const noDirectories = { Directory: '', Host: '', LoadsCommon: false, Revision: null, Files: [] }

/** Computes the manifest of this agent. One scan runs at a time, and all requests that wait share the next one. */
export class ManifestReader {
  readonly #nodeName: string
  readonly #configPaths: readonly string[]
  readonly #dns: () => Manifest['DNS']
  #lastScan: Promise<unknown> = Promise.resolve()
  #nextScan: Promise<Manifest> | undefined

  constructor(nodeName: string, configPaths: readonly string[], dns: () => Manifest['DNS']) {
    this.#nodeName = nodeName
    this.#configPaths = configPaths
    this.#dns = dns
  }

  /**
   * Resolves with the result of a scan that starts after this call.
   * @throws MusterError MANIFEST_TOO_LARGE
   */
  read(): Promise<Manifest> {
    if (this.#nextScan !== undefined) return this.#nextScan
    const scan = this.#lastScan.then(() => {
      this.#nextScan = undefined
      return this.#scan()
    })
    this.#nextScan = scan
    this.#lastScan = scan.then(
      () => undefined,
      () => undefined,
    )
    return scan
  }

  async #scan(): Promise<Manifest> {
    const loaded = this.#configPaths.map(configPath => path.resolve(configPath))
    const own = loaded.find(directory => isDirectoryOfNode(directory, this.#nodeName))
    if (own === undefined) return { ...noDirectories, DNS: this.#dns() }
    const Directory = path.resolve(own, '../..')
    const Host = path.basename(own)
    const LoadsCommon = loaded.includes(path.join(Directory, 'common'))
    const { Revision, Files } = await scanDirectories(Directory, Host, LoadsCommon)
    return { Directory, Host, LoadsCommon, Revision, Files, DNS: this.#dns() }
  }
}
