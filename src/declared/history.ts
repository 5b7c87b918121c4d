import type { CatalogReads } from '../catalog/index.js'
import type { DeclaredSection, DeclaredType } from '../model/catalog/declared.js'
import { hashOf } from './digest.js'
import type { Change, Dissent } from './kind.js'

/** Identifies a key, prefix, query or node in the history, so the derivation is a data format. */
export const historyHash = ({ kind, name, id = name }: Change): bigint => hashOf([kind, id])

/** Marks a change that would bring a retired object back from files that other servers do not share. */
export function holdIfRetired(
  change: Change,
  section: DeclaredSection,
  { origins, history }: Pick<CatalogReads, 'origins' | 'history'>,
  dissent: Dissent | undefined,
): Change {
  const { op, kind, name, id = name } = change
  if (dissent === undefined || op === 'delete' || origins.get(kind as DeclaredType, id) !== undefined) return change
  // The history lacks the objects that were retired under an earlier release. An unconfirmed server therefore holds the
  // change even if the object is not in the history.
  return dissent.isUnconfirmed || history.has(section, historyHash(change)) ? { ...change, isHeld: true } : change
}
