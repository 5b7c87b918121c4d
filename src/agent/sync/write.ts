import type { SyncRefusal, SyncRequest, SyncTarget } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { EntryTokens, TokenBatch } from './entry-tokens.js'
import { fallbackPortions, batchByToken } from './batches.js'
import { entryName, entryNames, type SyncDenials } from './denial-log.js'

/** An agent whose services each have a token may have thousands of batches. */
const portionsAtOnce = 64

/** Whether a token was deleted, or has expired. */
export const isUnknownToken = (error: unknown): boolean =>
  error instanceof MusterError && error.code === 'ACL_NOT_FOUND'

/**
 * Writes changes to the catalog, each entry with its token, and returns the denied entries. A denial blocks no other
 * entry.
 * @param withNode whether the node's own entry has to be written
 */
export async function writeChanges(
  { target, tokens, refusals }: { target: SyncTarget; tokens: EntryTokens; refusals: SyncDenials },
  changes: SyncRequest,
  withNode: boolean,
): Promise<readonly SyncRefusal[]> {
  const refused: SyncRefusal[] = []
  for (const wave of batchByToken(changes, tokens, withNode)) refused.push(...(await writeWave(target, tokens, wave)))
  if (refused.length === 0) return refused
  const fallback = fallbackPortions(changes, tokens, refused, refusals)
  const accepted = new Set(fallback.flatMap(portion => entryNames(portion.changes)))
  for (const denial of await writeWave(target, tokens, fallback)) accepted.delete(entryName(denial))
  return refused.filter(denial => !accepted.has(entryName(denial)))
}

async function writeWave(
  target: SyncTarget,
  tokens: EntryTokens,
  wave: readonly TokenBatch[],
): Promise<readonly SyncRefusal[]> {
  const refused: SyncRefusal[] = []
  for (let at = 0; at < wave.length; at += portionsAtOnce) {
    const some = wave.slice(at, at + portionsAtOnce)
    const outcomes = await Promise.allSettled(some.map(({ token, changes }) => target.write(changes, token)))
    for (const [i, outcome] of outcomes.entries()) {
      const portion = some[i]
      if (outcome.status === 'fulfilled') refused.push(...outcome.value)
      else if (portion !== undefined && isUnknownToken(outcome.reason)) refused.push(...tokens.refused(portion))
      else throw outcome.reason
    }
  }
  return refused
}
