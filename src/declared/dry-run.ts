import type { CatalogReads } from '../catalog/index.js'
import { errorCode } from '../lib/errors.js'
import type { Change, DeclaredKind, Failure } from './kind.js'
import { planChanges, together } from './transactions.js'
import { failureOf } from './change-writer.js'

/**
 * The rejections that would also occur in a real run. Other rejections may disappear once an earlier stage has been
 * written, for example that of a link to a policy that is yet to be created.
 */
const finalRejections = new Set(['ACL_NAME_TAKEN', 'SECRET_FILE'])

export interface DryRun {
  /** All changes of the kind, including those that the catalog would reject. */
  readonly changes: readonly Change[]
  readonly rejected: ReadonlyMap<Change, Failure>
}

/** Plans the changes of a kind as its reconciler does, and writes nothing. */
export async function dryRun(kind: DeclaredKind, catalog: CatalogReads): Promise<DryRun> {
  const stages = kind.difference()
  const rejected = new Map<Change, Failure>()
  let hasWrites = false
  for (const stage of stages) {
    const planned = await planChanges(stage, catalog)
    for (const { change, error } of planned.rejected) {
      if (hasWrites && !finalRejections.has(errorCode(error) ?? '')) continue
      rejected.set(change, failureOf(change, error))
    }
    if (stage === stages.at(-1)) break
    // A write may only record where an object is declared.
    const written = together(planned.transactions.flat())(catalog)
    hasWrites ||= 'result' in written && written.result.length > 0
  }
  return { changes: stages.flat(), rejected }
}
