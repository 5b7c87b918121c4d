import { markerNeedsWriting, formatMarker } from '../../data-format.js'
import { MusterError } from '../../../lib/errors.js'
import type { EtcdClient } from './etcd-client.js'
import { compareResult, compareTarget } from './protocol/etcd-messages.js'
import type { Keyspace } from './keyspace.js'
import { methods } from './protocol/methods.js'

/**
 * Prevents this version of muster from using etcd data that a newer version wrote. The format marker, which names the
 * data's format, is stored in an internal key: one that is hidden from the store's users.
 */
export class FormatGuard {
  readonly #client: EtcdClient
  readonly #key: Buffer
  readonly #onIncompatible: (error: MusterError) => void

  constructor(client: EtcdClient, keys: Keyspace, onIncompatible: (error: MusterError) => void) {
    this.#client = client
    this.#key = keys.internalKey('format')
    this.#onIncompatible = onIncompatible
  }

  /**
   * Validates the stored marker, and writes it if it is missing or older.
   * @throws MusterError DATA_FORMAT
   */
  async ensure(): Promise<void> {
    const key = this.#key
    const [stored] = (await this.#client.call(methods.range, { key }, { holdTimeoutMs: Infinity })).kvs
    const outcome = this.#check(stored?.value)
    if (outcome instanceof MusterError) throw outcome
    if (outcome === 'current') return
    const unchanged = { result: compareResult.equal, target: compareTarget.version, key, version: stored?.version ?? 0 }
    const put = { requestPut: { key, value: Buffer.from(formatMarker) } }
    // A full etcd must still serve reads. The next start writes the marker.
    await this.#client.call(methods.txn, { compare: [unchanged], success: [put] }).catch(() => undefined)
  }

  /** Checks an internal key delivered by the watch, since another server can upgrade the format at any time. */
  observe(key: Buffer, value: Buffer): void {
    if (key.equals(this.#key)) this.#check(value)
  }

  #check(marker: Buffer | undefined): 'current' | 'outdated' | MusterError {
    try {
      return markerNeedsWriting(marker?.toString(), 'the catalog in etcd') ? 'outdated' : 'current'
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      this.#onIncompatible(error)
      return error
    }
  }
}
