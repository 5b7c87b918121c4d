import type { SourceRecord } from './record.js'
import { referenceOf, type AbsentObject, type ListedObject, type ObjectName, type SourceObject } from './types.js'

export interface Comparison {
  /** The destination's objects. */
  readonly present: readonly ListedObject[]
  /** Those of them whose kind the source has listed completely. */
  readonly comparable: readonly ListedObject[]
  readonly source: readonly SourceObject[]
  /** What this run has created. */
  readonly created: readonly ObjectName[]
  readonly record: SourceRecord | undefined
}

/**
 * Recognizes a token that a snapshot or an earlier release has copied. If the destination's token is the older one, it
 * is the original, which a rollback has copied to the source.
 */
const isTokenCopy = ({ token: copy }: ListedObject, { token: original }: SourceObject): boolean =>
  copy !== undefined && original !== undefined && !copy.isBound && copy.created >= original.created

/** Returns the destination's objects that came from the source. Replacing an object does not make it one of them. */
export function findImported({ present, source, created, record }: Comparison): readonly ListedObject[] {
  if (record === undefined) return []
  const originals = new Map(source.map(one => [referenceOf(one), one]))
  const added = new Set(created.map(referenceOf))
  return present.filter(object => {
    if (added.has(referenceOf(object)) || record.isFromSource(object)) return true
    const original = originals.get(referenceOf(object))
    return original !== undefined && (record.isFromOther(object) || isTokenCopy(object, original))
  })
}

/** Returns the destination's objects that the source lacks, and decides which of them may be deleted. */
export function findAbsent(
  { comparable, source, record }: Comparison,
  imported: ReadonlySet<ListedObject>,
): readonly AbsentObject[] {
  const references = new Set(source.map(referenceOf))
  // A secret that is valid in the source is not revoked, whatever its accessor.
  const secrets = new Set(source.map(({ token }) => token?.secret).filter(Boolean))
  const absent = comparable.filter(one => !references.has(referenceOf(one)) && !secrets.has(one.token?.secret))

  const ownReason = (object: ListedObject): string | undefined => {
    if (record?.isFromOther(object) === true) return 'imported from another cluster'
    return imported.has(object) ? object.protection : 'not recorded as imported'
  }
  const used = new Set<string>()
  const reasonOf = (object: ListedObject): string | undefined =>
    ownReason(object) ?? (used.has(referenceOf(object)) ? 'another object of the destination depends on it' : undefined)
  // One pass is enough: tokens come before roles, and a check names its node as well as its service.
  for (const object of absent)
    if (reasonOf(object) !== undefined) for (const link of object.uses ?? []) used.add(referenceOf(link))

  return absent
    .filter(object => object.isManaged !== true || imported.has(object))
    .map(object => {
      const why = reasonOf(object) ?? ''
      return { object, state: why === '' ? 'prunable' : 'retained', why }
    })
}
