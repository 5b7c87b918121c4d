/** Maps the values of an object. */
export function mapValues<Value, Result>(
  object: Readonly<Record<string, Value>>,
  map: (value: Value, key: string) => Result,
): Record<string, Result> {
  // Overwrites the keys of a copy, so that `__proto__` is an ordinary key.
  const mapped: Record<string, Value | Result> = { ...object }
  for (const key of Object.keys(mapped)) mapped[key] = map(object[key] as Value, key)
  return mapped as Record<string, Result>
}
