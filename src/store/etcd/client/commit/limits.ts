import type { MusterError } from '../../../../lib/errors.js'
import type { Caller } from '../caller.js'
import { isTooManyOperations, tooLarge } from '../protocol/failures.js'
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
const usualBytes = '--max-request-bytes: just under 10 MiB for a managed etcd, otherwise 1.5 MiB by default'

/**
 * etcd's limits per transaction. A managed etcd is configured with sufficient limits. An external one does not report
 * its limits, so they are learned from its rejections.
 */
export class Limits {
  operations = maxOperations
  bytes = maxBytes
  readonly #caller: Caller
  readonly #keys: Keyspace
  #probed = false

  constructor(caller: Caller, keys: Keyspace) {
    this.#caller = caller
    this.#keys = keys
  }

  /** Finds the operation limit by binary search, using transactions that contain only conditions. */
  async learnOperations(refused: number): Promise<void> {
    if (this.#probed) {
      this.operations = Math.min(this.operations, Math.max(minOperations, refused - 1))
      return
    }
    this.#probed = true
    let [taken, above] = [minOperations, refused]
    while (taken + 1 < above) {
      const middle = (taken + above) >>> 1
      if (await this.#accepts(middle)) taken = middle
      else above = middle
    }
    this.operations = Math.min(this.operations, taken)
    this.#caller.report({
      kind: 'limit',
      message: `etcd accepts at most ${taken} operations per transaction`,
      hint: 'larger transactions are faster; start etcd with --max-txn-ops=10000',
    })
  }

  /** Lowers the byte limit after etcd rejected a batch of this size. */
  learnBytes(refused: number): void {
    this.bytes = Math.min(this.bytes, Math.floor(refused / 2))
  }

  tooManyOperations(count: number, cause: unknown): MusterError {
    return tooLarge(
      `a transaction of ${count} operations is`,
      `--max-txn-ops, here ${this.operations}`,
      'split it, or start etcd with a higher --max-txn-ops',
      cause,
    )
  }

  tooManyBytes(count: number, cause: unknown): MusterError {
    return tooLarge(
      `a transaction of about ${count} bytes is`,
      usualBytes,
      'split it, or start an external etcd with a higher --max-request-bytes',
      cause,
    )
  }

  async #accepts(count: number): Promise<boolean> {
    const one = {
      result: compareResult.equal,
      target: compareTarget.version,
      key: this.#keys.note('limit'),
      version: 0,
    }
    try {
      await this.#caller.ask(
        methods.txn,
        { compare: Array.from({ length: count }, () => one), success: [] },
        {
          refuse: fault => {
            throw fault
          },
        },
      )
      return true
    } catch (fault) {
      if (isTooManyOperations(fault)) return false
      throw fault
    }
  }
}
