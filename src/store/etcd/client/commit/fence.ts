import type { EtcdClient } from '../etcd-client.js'
import type { Keyspace } from '../keyspace.js'
import { compareResult, compareTarget, type Compare } from '../protocol/etcd-messages.js'
import { methods } from '../protocol/methods.js'

/**
 * An etcd key that lets this server cancel its batches of transactions that are still in flight. Every batch is
 * conditional on the version that the key had when the batch was sent. "Raising" the fence writes the key, which
 * increments its version: after that, each earlier batch was either already applied or never will be.
 */
export class Fence {
  /** The version that new batches use; 0 if the fence was never raised. */
  version = 0
  /** The etcd revision of the raise that gave the key this version. */
  revision = 0
  readonly #client: EtcdClient
  readonly #key: Buffer
  #raising: Promise<void> | undefined

  /** @param instance identifies this server; each server has its own fence key */
  constructor(client: EtcdClient, keys: Keyspace, instance: string) {
    this.#client = client
    this.#key = keys.internalKey(`fence/${instance}`)
  }

  condition(): Compare {
    return { result: compareResult.equal, target: compareTarget.version, key: this.#key, version: this.version }
  }

  /** Raises the fence. Concurrent callers share one write. */
  raise(): Promise<void> {
    return (this.#raising ??= this.#put().finally(() => {
      this.#raising = undefined
    }))
  }

  /** Rereads the key, whose version is outdated if the response to a raise was lost. */
  async refresh(): Promise<void> {
    const { kvs } = await this.#client.call(methods.range, { key: this.#key })
    this.version = kvs[0]?.version ?? 0
    this.revision = kvs[0]?.modRevision ?? 0
  }

  async #put(): Promise<void> {
    const { header, responses } = await this.#client.call(methods.txn, {
      compare: [],
      success: [{ requestPut: { key: this.#key, value: Buffer.alloc(0) } }, { requestRange: { key: this.#key } }],
    })
    this.version = responses[1]?.responseRange?.kvs[0]?.version ?? this.version
    this.revision = header.revision
  }
}
