import { unexpected } from '../../api-client/response.js'
import { tryParseObject, objectsOf } from '../../lib/data/plain-data.js'
import { MusterError } from '../../lib/errors.js'
import { jsonText } from '../../lib/json/write.js'
import { isNotListening, type ApiClient } from '../api/client.js'
import { kvWrite } from '../../api-client/kv.js'

/** The default limits of a transaction, in muster and in Consul. */
const maxOperations = 64
const maxBodyBytes = 512 * 1024

export interface KeyWrite {
  readonly key: string
  /** Undefined deletes the key. */
  readonly value?: Buffer
  readonly flags: bigint
  /** The ModifyIndex that the key must still have, or 0 if it must not exist. Undefined writes it in any case. */
  readonly index?: number
}

/** The first `applied` changes are written. The next `unknown` ones may be, since their response was lost. */
export interface SyncProgress {
  readonly applied: number
  readonly unknown: number
  readonly error?: MusterError
}

function operationOf({ key, value, flags, index }: KeyWrite): string {
  const Verb = value === undefined ? 'delete-cas' : index === undefined ? 'set' : 'cas'
  return jsonText({ KV: { Verb, Key: key, Value: value?.toString('base64'), Flags: flags, Index: index } })
}

/** Groups writes into as few transactions as fit, in order. */
export function* batchesOf(writes: readonly KeyWrite[]): Generator<readonly KeyWrite[]> {
  let batch: KeyWrite[] = []
  let bytes = 1
  for (const write of writes) {
    const size = Buffer.byteLength(operationOf(write)) + 1
    if (batch.length > 0 && (bytes + size > maxBodyBytes || batch.length === maxOperations)) {
      yield batch
      batch = []
      bytes = 1
    }
    batch.push(write)
    bytes += size
  }
  if (batch.length > 0) yield batch
}

/** Whether a request that failed with this error may have been applied nevertheless. */
export const mayHaveApplied = (error: MusterError): boolean => error.status >= 500 && !isNotListening(error.cause)

/** Applies changes with check-and-set, and stops at the first request that fails, or when it is interrupted. */
export async function writeChanges(
  client: ApiClient,
  changes: readonly KeyWrite[],
  interrupted: AbortSignal,
): Promise<SyncProgress> {
  let applied = 0
  for (const batch of batchesOf(changes)) {
    try {
      await writeBatch(client, batch, interrupted)
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      if (interrupted.aborted)
        return { applied, unknown: batch.length, error: new MusterError('CLI_INTERRUPTED', 'the sync was interrupted') }
      return { applied, unknown: mayHaveApplied(error) ? batch.length : 0, error }
    }
    applied += batch.length
  }
  return { applied, unknown: 0 }
}

/** Applies all writes of a batch, or none. @throws MusterError CLI_ANSWER, CLI_UNREACHABLE */
export async function writeBatch(client: ApiClient, batch: readonly KeyWrite[], signal?: AbortSignal): Promise<void> {
  const [first] = batch
  // Base64 makes a large value too large for a transaction.
  if (batch.length === 1 && first?.value !== undefined) {
    const query = { cas: first.index?.toString(), flags: String(first.flags) }
    if (await kvWrite(client, 'PUT', first.key, query, first.value, signal)) return
    throw rejection(first, 'it was changed after it was read')
  }
  const response = await client.request('PUT', '/v1/txn', {}, `[${batch.map(operationOf).join()}]`, signal)
  if (response.status === 200) return
  const [{ OpIndex, What } = {}] = objectsOf(tryParseObject(response.body)?.Errors)
  const failed = batch[Number(OpIndex)]
  throw response.status === 409 && failed !== undefined ? rejection(failed, String(What)) : unexpected(response)
}

const rejection = ({ key }: KeyWrite, reason: string): MusterError =>
  new MusterError('CLI_ANSWER', `the write of ${key} was rejected: ${reason}`, { status: 409 })
