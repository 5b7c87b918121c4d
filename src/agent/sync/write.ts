import type { DeniedSyncEntry, EntryCauses, SyncRequest, SyncTarget } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { EntryTokens, TokenBatch } from './entry-tokens.js'
import { fallbackBatches, batchByToken, ownTokenBatches } from './batches.js'
import { entryName, entryNames } from './denial-log.js'
import { isEmpty } from './compare.js'
import type { PublishedChecks } from './published-checks.js'

/** An agent whose services each have a token may have thousands of batches. */
const maxConcurrentBatches = 64

/** Whether a token was deleted, or has expired. */
export const isUnknownToken = (error: unknown): boolean =>
  error instanceof MusterError && error.code === 'ACL_NOT_FOUND'

export interface WriteContext {
  readonly target: SyncTarget
  readonly tokens: EntryTokens
  readonly published: PublishedChecks
  readonly causes: EntryCauses
}

/**
 * Writes changes to the catalog, each entry with its token, and returns the denied entries. A denial blocks no other
 * entry.
 * @param withNode whether the node's own entry has to be written
 */
export async function writeChanges(
  context: WriteContext,
  changes: SyncRequest,
  withNode: boolean,
): Promise<readonly DeniedSyncEntry[]> {
  if (!withNode && isEmpty(changes)) return []
  const { tokens, published } = context
  try {
    let denied: DeniedSyncEntry[] = []
    for (const wave of batchByToken(changes, tokens, withNode)) denied.push(...(await writeWave(context, wave)))
    for (const retry of [ownTokenBatches, fallbackBatches]) {
      if (denied.length === 0) break
      const wave = retry(changes, tokens, denied)
      const accepted = new Set(wave.flatMap(batch => entryNames(batch.changes)))
      for (const denial of await writeWave(context, wave)) accepted.delete(entryName(denial))
      denied = denied.filter(denial => !accepted.has(entryName(denial)))
    }
    published.onWritten(changes, new Set(denied.map(entryName)))
    return denied
  } catch (error) {
    published.onFailed(changes)
    throw error
  }
}

async function writeWave(
  { target, tokens, causes }: WriteContext,
  wave: readonly TokenBatch[],
): Promise<readonly DeniedSyncEntry[]> {
  const denied: DeniedSyncEntry[] = []
  for (let at = 0; at < wave.length; at += maxConcurrentBatches) {
    const chunk = wave.slice(at, at + maxConcurrentBatches)
    const outcomes = await Promise.allSettled(chunk.map(({ token, changes }) => target.write(changes, token, causes)))
    for (const [i, outcome] of outcomes.entries()) {
      const batch = chunk[i]
      if (outcome.status === 'fulfilled') denied.push(...outcome.value)
      else if (batch !== undefined && isUnknownToken(outcome.reason)) denied.push(...tokens.unknownTokenDenials(batch))
      else throw outcome.reason
    }
  }
  return denied
}
