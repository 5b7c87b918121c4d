import type { MusterError } from '../../../../lib/errors.js'
import type { EtcdClient } from '../etcd-client.js'
import { isTooManyOperations, tooLarge } from '../protocol/errors.js'
import type { Keyspace } from '../keyspace.js'
import { compareResult, compareTarget } from '../protocol/etcd-messages.js'
import { methods } from '../protocol/methods.js'

/**
 * Batch limits: large enough to amortize the disk write, small enough not to delay queued writes. The byte limit also
 * bounds memory, since etcd retains its last 5,000 entries regardless of size.
 */
const maxOperations = 2048
const maxBytes = 64 * 1024

/** The number of operations that any etcd accepts. */
const minOperations = 8
const byteLimitDescription = '--max-request-bytes: just under 10 MiB for a managed etcd, otherwise 1.5 MiB by default'

/**
 * etcd's limits per transaction. An etcd that muster starts is configured with sufficient limits. An external one does
 * not report its limits, so they are learned from its rejections.
 */
export class TransactionLimits {
  operations = maxOperations
  bytes = maxBytes
  readonly #client: EtcdClient
  readonly #keys: Keyspace
  #probed = false

  constructor(client: EtcdClient, keys: Keyspace) {
    this.#client = client
    this.#keys = keys
  }

  /**
   * Lowers the operation limit after etcd rejected a batch of this size. The first call finds etcd's limit by binary
   * search, using transactions that contain only conditions.
   */
  async lowerOperationLimit(rejectedSize: number): Promise<void> {
    if (this.#probed) {
      this.operations = Math.min(this.operations, Math.max(minOperations, rejectedSize - 1))
      return
    }
    this.#probed = true
    let accepted = minOperations
    let rejected = rejectedSize
    while (accepted + 1 < rejected) {
      const middle = (accepted + rejected) >>> 1
      if (await this.#accepts(middle)) accepted = middle
      else rejected = middle
    }
    this.operations = Math.min(this.operations, accepted)
    this.#client.report({
      kind: 'txn-limit-detected',
      message: `etcd accepts at most ${accepted} operations per transaction`,
      hint: 'larger transactions are faster; start etcd with --max-txn-ops=10000',
    })
  }

  /** Lowers the byte limit after etcd rejected a batch of this size. */
  lowerByteLimit(rejectedSize: number): void {
    this.bytes = Math.min(this.bytes, Math.floor(rejectedSize / 2))
  }

  tooManyOperationsError(count: number, cause: unknown): MusterError {
    return tooLarge(
      `a transaction of ${count} operations is`,
      `--max-txn-ops, here ${this.operations}`,
      'split it, or start etcd with a higher --max-txn-ops',
      cause,
    )
  }

  tooManyBytesError(count: number, cause: unknown): MusterError {
    return tooLarge(
      `a transaction of about ${count} bytes is`,
      byteLimitDescription,
      'split it, or start an external etcd with a higher --max-request-bytes',
      cause,
    )
  }

  async #accepts(count: number): Promise<boolean> {
    const condition = {
      result: compareResult.equal,
      target: compareTarget.version,
      key: this.#keys.internalKey('limit'),
      version: 0,
    }
    try {
      await this.#client.call(
        methods.txn,
        { compare: Array.from({ length: count }, () => condition), success: [] },
        {
          mapError: error => {
            throw error
          },
        },
      )
      return true
    } catch (error) {
      if (isTooManyOperations(error)) return false
      throw error
    }
  }
}
