import { unexpected } from '../../api-client/response.js'
import { tryParseObject, objectsOf } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { jsonText } from '../../lib/json/write.js'
import type { ApiClient } from '../api/client.js'
import { kvWrite } from '../../api-client/kv.js'
import type { KeyChange } from './sync-plan.js'

/** The default limits of a transaction, in muster and in Consul. */
const maxOperations = 64
const maxBodyBytes = 512 * 1024

/** The first `applied` changes are written. The next `unknown` ones may be, since their response was lost. */
export interface SyncProgress {
  readonly applied: number
  readonly unknown: number
  readonly error?: MusterError
}

const operationOf = ({ key, value, flags, index }: KeyChange): string =>
  jsonText({
    KV: { Verb: value ? 'cas' : 'delete-cas', Key: key, Value: value?.toString('base64'), Flags: flags, Index: index },
  })

/** Groups changes into as few transactions as fit, in order. */
function batchesOf(changes: readonly KeyChange[]): readonly (readonly KeyChange[])[] {
  const batches: KeyChange[][] = []
  let bytes = Infinity
  for (const change of changes) {
    const size = Buffer.byteLength(operationOf(change)) + 1
    if (bytes + size > maxBodyBytes || batches.at(-1)?.length === maxOperations) {
      batches.push([])
      bytes = 1
    }
    batches.at(-1)?.push(change)
    bytes += size
  }
  return batches
}

/** Applies changes with check-and-set, and stops at the first request that fails. */
export async function writeChanges(client: ApiClient, changes: readonly KeyChange[]): Promise<SyncProgress> {
  let applied = 0
  for (const batch of batchesOf(changes)) {
    try {
      await writeBatch(client, batch)
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      return { applied, unknown: (error.status ?? 500) < 500 ? 0 : batch.length, error }
    }
    applied += batch.length
  }
  return { applied, unknown: 0 }
}

async function writeBatch(client: ApiClient, batch: readonly KeyChange[]): Promise<void> {
  const [first] = batch
  // Base64 makes a large value too large for a transaction.
  if (batch.length === 1 && first?.value !== undefined) {
    const query = { cas: String(first.index), flags: String(first.flags) }
    if (await kvWrite(client, 'PUT', first.key, query, first.value)) return
    throw rejection(first, 'it was changed after it was read')
  }
  const response = await client.request('PUT', '/v1/txn', {}, `[${batch.map(operationOf).join()}]`)
  if (response.status === 200) return
  const [{ OpIndex, What } = {}] = objectsOf(tryParseObject(response.body)?.Errors)
  const failed = batch[Number(OpIndex)]
  throw response.status === 409 && failed !== undefined ? rejection(failed, String(What)) : unexpected(response)
}

const rejection = ({ key }: KeyChange, reason: string): MusterError =>
  new MusterError('CLI_ANSWER', `the write of ${key} was rejected: ${reason}`, { status: 409 })
