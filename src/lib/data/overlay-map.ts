/** Maximum entries over one base map before the two are merged. Few enough to copy on each change. */
const maxOverlay = 100

/** An immutable map that overlays a few entries on a shared base map, so that a change does not copy thousands. */
export class OverlayMap<Value extends object | string> implements ReadonlyMap<string, Value> {
  readonly #base: ReadonlyMap<string, Value>
  readonly #overlay: ReadonlyMap<string, Value>
  /** The entries of the overlay whose keys the base lacks. */
  readonly #added: readonly [string, Value][]

  private constructor(base: ReadonlyMap<string, Value>, overlay: ReadonlyMap<string, Value>) {
    this.#base = base
    this.#overlay = overlay
    this.#added = [...overlay].filter(([key]) => !base.has(key))
  }

  /** Returns `map` with these entries set. New keys come last. */
  static of<Value extends object | string>(
    map: ReadonlyMap<string, Value>,
    entries: ReadonlyMap<string, Value>,
  ): ReadonlyMap<string, Value> {
    if (entries.size === 0) return map
    const known = OverlayMap.#from(map)
    const result = new OverlayMap(known.#base, new Map([...known.#overlay, ...entries]))
    return result.#overlay.size > maxOverlay ? new Map(result) : result
  }

  /** Returns the keys for which two maps return different values. A base that both share is not examined. */
  static differingKeys<Value extends object | string>(
    a: ReadonlyMap<string, Value>,
    b: ReadonlyMap<string, Value>,
  ): readonly string[] {
    const first = OverlayMap.#from(a)
    const second = OverlayMap.#from(b)
    const [left, right] = first.#base === second.#base ? [first.#overlay, second.#overlay] : [a, b]
    const keys: string[] = []
    // `forEach` is the only iteration that does not allocate a pair for each entry.
    left.forEach((value, key) => {
      if (b.get(key) !== value) keys.push(key)
    })
    right.forEach((value, key) => {
      if (!left.has(key) && a.get(key) !== value) keys.push(key)
    })
    return keys
  }

  static #from<Value extends object | string>(map: ReadonlyMap<string, Value>): OverlayMap<Value> {
    return map instanceof OverlayMap ? (map as OverlayMap<Value>) : new OverlayMap<Value>(map, new Map())
  }

  get size(): number {
    return this.#base.size + this.#added.length
  }
  get(key: string): Value | undefined {
    return this.#overlay.get(key) ?? this.#base.get(key)
  }
  has(key: string): boolean {
    return this.#base.has(key) || this.#overlay.has(key)
  }
  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries()
  }

  *entries(): MapIterator<[string, Value]> {
    for (const [key, value] of this.#base) yield [key, this.#overlay.get(key) ?? value]
    yield* this.#added
  }

  *keys(): MapIterator<string> {
    yield* this.#base.keys()
    for (const [key] of this.#added) yield key
  }

  *values(): MapIterator<Value> {
    for (const [, value] of this.entries()) yield value
  }

  forEach(run: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void): void {
    this.#base.forEach((value, key) => {
      run(this.#overlay.get(key) ?? value, key, this)
    })
    for (const [key, value] of this.#added) run(value, key, this)
  }
}
