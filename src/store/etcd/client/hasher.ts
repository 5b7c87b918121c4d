import { EtcdChannel } from './channel.js'
import { methods } from './protocol/methods.js'
import type { EtcdConnection } from './types.js'

/**
 * A checksum of one member's keys and values up to a revision. It includes their history since `compactRevision`, so
 * the hashes of two members are comparable only if that is equal too.
 */
export interface EtcdHash {
  readonly hash: number
  readonly compactRevision: number
}

/** For a hash, etcd reads its whole database. */
const timeoutMs = { revision: 5000, hash: 60_000 }

/** Hashes the data of one etcd member. All calls need a quorum, and reject with a `GrpcError`. */
export class EtcdHasher {
  readonly #channel: EtcdChannel

  constructor(connection: EtcdConnection) {
    this.#channel = new EtcdChannel(connection)
  }

  /** Returns the member's revision, once the member has applied every committed write. */
  async latestRevision(): Promise<number> {
    const request = { key: Buffer.from([0]), countOnly: true }
    const response = await this.#channel.call(methods.range, request, {
      timeout: timeoutMs.revision,
      needsLeader: true,
    })
    return response.header.revision
  }

  /** The member applies no writes while it hashes. Rejects if a later revision has been compacted. */
  async hashAt(revision: number): Promise<EtcdHash> {
    const options = { timeout: timeoutMs.hash }
    // An idle cluster is compacted at its latest revision. If a request names that revision, etcd 3.4 rejects it, and
    // later versions return a cached hash. All versions read their database for a request that names no revision.
    if ((await this.latestRevision()) === revision) {
      const { header, hash, compactRevision } = await this.#channel.call(methods.hashKv, { revision: 0 }, options)
      if (header.revision === revision) return { hash, compactRevision }
    }
    const { hash, compactRevision } = await this.#channel.call(methods.hashKv, { revision }, options)
    return { hash, compactRevision }
  }

  close(): void {
    this.#channel.close()
  }
}
