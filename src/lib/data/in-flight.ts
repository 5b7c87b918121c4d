/**
 * A map for large, short-lived values, such as requests. V8 often rebuilds the table of a Map whose entries come and
 * go. The discarded tables are in the old generation, where they would retain finished requests until a full garbage
 * collection. This map stores each value in a box that it empties on deletion.
 */
export class InFlight<Value> {
  readonly #boxes = new Map<number, { value: Value | undefined }>()
  #lastId = 0

  get size(): number {
    return this.#boxes.size
  }

  /** Returns the ID, which by default is a new one. */
  add(value: Value, id = ++this.#lastId): number {
    this.#boxes.set(id, { value })
    return id
  }

  get(id: number): Value | undefined {
    return this.#boxes.get(id)?.value
  }

  delete(id: number): void {
    const box = this.#boxes.get(id)
    if (box !== undefined) box.value = undefined
    this.#boxes.delete(id)
  }

  *[Symbol.iterator](): Iterator<Value> {
    for (const { value } of this.#boxes.values()) if (value !== undefined) yield value
  }
}
