import { gzip } from 'node:zlib'
import { promisify } from 'node:util'
import type { HeaderList } from '../header-list.js'

/** Minimum body size for gzip. Below it, the overhead outweighs the savings. */
export const minGzipBytes = 1400

/** The serialized content of a response. `type` '' means no Content-Type. */
export interface SerializedBody {
  readonly status: number
  readonly type: string
  readonly bytes: Buffer
  readonly headers?: HeaderList
  /** Whether ACLs filtered out any entries. */
  readonly leftOut?: boolean
}

/** The data that a response was built from. It has changed if its index differs. */
export interface IndexedSource {
  readonly index: number
}

/**
 * A serialized response, valid while `source.index` equals `index`. Identical requests share it, and it is compressed
 * only once.
 */
export class PreparedBody {
  readonly built: SerializedBody
  readonly index: number
  readonly #source: IndexedSource
  readonly #order: IndexedSource | undefined
  readonly #orderIndex: number | undefined
  #gzipped: Buffer | undefined
  #compressing: Promise<Buffer> | undefined

  /** @param order topics that affect only the order of the list and do not wake blocking queries */
  constructor(built: SerializedBody, source: IndexedSource, index: number, order?: IndexedSource) {
    this.built = built
    this.#source = source
    this.index = index
    this.#order = order
    this.#orderIndex = order?.index
  }

  /** Whether its sources are unchanged. */
  get fresh(): boolean {
    return this.#source.index === this.index && this.#order?.index === this.#orderIndex
  }

  /** The compressed bytes, if already computed. */
  get gzipped(): Buffer | undefined {
    return this.#gzipped
  }

  /** Memory use in bytes. */
  get size(): number {
    return this.built.bytes.length + (this.#gzipped?.length ?? 0)
  }

  /** Compresses the body in zlib's thread pool. Concurrent callers share one result. */
  compress(): Promise<Buffer> {
    this.#compressing ??= promisify(gzip)(this.built.bytes, { level: 4 }).then(bytes => (this.#gzipped = bytes))
    return this.#compressing
  }
}

/** Whether an Accept-Encoding header allows gzip. */
export function acceptsGzip(header: string | undefined): boolean {
  if (header === undefined || !/gzip/i.test(header)) return false
  return header.split(',').some(part => {
    const [coding, ...parameters] = part.split(';').map(one => one.trim().toLowerCase())
    return coding === 'gzip' && !parameters.some(parameter => /^q=0(\.0*)?$/.test(parameter))
  })
}
