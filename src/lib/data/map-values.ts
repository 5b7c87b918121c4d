/** Maps the values of an object. */
export function mapValues<Key extends string, Value, Result>(
  object: Readonly<Record<Key, Value>>,
  map: (value: Value, key: string) => Result,
): Record<Key, Result> {
  // Overwrites the keys of a copy, so that `__proto__` is an ordinary key.
  const mapped: Record<string, Value | Result> = { ...object }
  for (const key of Object.keys(mapped)) mapped[key] = map(object[key as Key], key)
  return mapped as Record<Key, Result>
}
