import type { KvEntryJson } from '../../../model/api/data.js'
import { aclsDisabled, ApiError, apiErrorOf, request, withQuery } from '../../api.js'
import type { Progress } from '../../components/action.js'
import { texts } from '../../texts.js'
import { RolledBack, transact } from './transaction.js'

const { kv: words } = texts

/** The lowest limit of any `consul_version`. */
const maxOperations = 64

/**
 * Deletes exactly these entries with check-and-set. They may need several transactions, so it first checks them all.
 * @throws ApiError that says how many were deleted
 */
export async function deleteKeys(
  entries: readonly KvEntryJson[],
  dc: string,
  { signal, report }: Progress,
): Promise<void> {
  const inBatches = async (
    phase: 'checking' | 'deleting',
    step: (batch: readonly KvEntryJson[]) => Promise<unknown>,
  ) => {
    for (let done = 0; done < entries.length; done += maxOperations) {
      if (entries.length > maxOperations) report(words.progress[phase](done, entries.length))
      try {
        if (signal.aborted) throw new ApiError(words.stoppedByUser, 0, '')
        await step(entries.slice(done, done + maxOperations))
      } catch (error) {
        const { message, status, hint } = apiErrorOf(error)
        if (phase === 'checking') throw new ApiError(words.nothingDeleted(message), status, hint)
        throw done === 0 ? error : new ApiError(words.partlyDeleted(done, entries.length, message), status, hint)
      }
    }
  }
  // One transaction is denied as a whole, but of several, the first ones would succeed.
  const checksAccess = entries.length > maxOperations && (await hasAcls(dc))
  await inBatches('checking', batch =>
    Promise.all([assertUnchanged(batch, dc), checksAccess && assertWritable(batch, dc)]),
  )
  await inBatches('deleting', batch => transact(operationsOn(batch, 'delete-cas'), dc))
}

const operationsOn = (entries: readonly KvEntryJson[], Verb: string): readonly string[] =>
  entries.map(({ Key, ModifyIndex }) => JSON.stringify({ Verb, Key, Index: ModifyIndex }))

async function assertUnchanged(entries: readonly KvEntryJson[], dc: string): Promise<void> {
  await transact(operationsOn(entries, 'check-index'), dc).catch((error: unknown) => {
    if (!(error instanceof RolledBack)) throw error
    throw new ApiError(words.changedSince(entries[error.at]?.Key ?? ''), error.status, texts.draft.reviewHint)
  })
}

const authorize = (checks: readonly object[], dc: string): Promise<Response> =>
  request('POST', withQuery('/v1/internal/acl/authorize', { dc }), checks)

const hasAcls = (dc: string): Promise<boolean> =>
  authorize([], dc).then(
    () => true,
    (error: unknown) => apiErrorOf(error).status !== aclsDisabled,
  )

async function assertWritable(entries: readonly KvEntryJson[], dc: string): Promise<void> {
  const checks = entries.map(({ Key }) => ({ Resource: 'key', Segment: Key, Access: 'write' }))
  const results = (await (await authorize(checks, dc)).json()) as readonly { Segment: string; Allow: boolean }[]
  const denied = results.find(({ Allow }) => !Allow)
  if (denied !== undefined) throw new ApiError(words.notWritable(denied.Segment), 403, '')
}
