import type { KvEntry } from '../../catalog/index.js'

/**
 * Serializes a KV entry by hand because `Flags` may exceed the range of a JavaScript number. An empty or omitted value
 * is null.
 */
export function kvJson(
  { key, flags, value, lockIndex, session, created, modified }: KvEntry,
  withValue = true,
): string {
  const valueJson = withValue && value.length > 0 ? `"${value.toString('base64')}"` : 'null'
  const holder = session === '' ? '' : `"Session":${JSON.stringify(session)},`
  return `{"LockIndex":${lockIndex},"Key":${JSON.stringify(key)},"Flags":${flags},"Value":${valueJson},${holder}"CreateIndex":${created},"ModifyIndex":${modified}}`
}

/** Truncates each key after the first separator that follows the prefix, and removes the resulting duplicates. */
export function foldKeys(keys: Iterable<string>, prefix: string, separator: string): readonly string[] {
  if (separator === '') return [...keys]
  const folded: string[] = []
  let last: string | undefined
  for (const key of keys) {
    const found = key.indexOf(separator, prefix.length)
    const cut = found < 0 ? key : key.slice(0, found + separator.length)
    if (found >= 0 && cut === last) continue
    folded.push(cut)
    if (found >= 0) last = cut
  }
  return folded
}
