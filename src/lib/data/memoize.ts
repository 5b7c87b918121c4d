/** Returns a function that computes the result for each key only once. */
export function memoize<Key, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new Map<Key, Result>()
  return key => {
    if (!results.has(key)) results.set(key, compute(key))
    return results.get(key) as Result
  }
}

/** Like {@link memoize} for immutable objects, which it does not keep alive. */
export function memoizeWeakly<Key extends object, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new WeakMap<Key, Result>()
  return key => {
    if (!results.has(key)) results.set(key, compute(key))
    return results.get(key) as Result
  }
}
