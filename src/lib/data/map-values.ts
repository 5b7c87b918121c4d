/** Maps the values of an object. Built from entries, so that `__proto__` is an ordinary key. */
export const mapValues = <Value, Result>(
  object: Readonly<Record<string, Value>>,
  map: (value: Value, key: string) => Result,
): Record<string, Result> => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value, key)]))
