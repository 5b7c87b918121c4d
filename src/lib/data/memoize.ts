/** Returns a function that computes the result for each key only once. */
export function memoize<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>()
  return key => {
    if (!results.has(key)) results.set(key, compute(key))
    return results.get(key) as Result
  }
}
