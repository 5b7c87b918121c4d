/** A map that evicts the entries that were set longest ago, to stay within a number of entries and of bytes. */
export class SizedCache<Value> {
  readonly #entries = new Map<string, { readonly value: Value; readonly bytes: number }>()
  readonly #max: { readonly entries: number; readonly bytes: number }
  #bytes = 0

  constructor(max: { readonly entries: number; readonly bytes: number }) {
    this.#max = max
  }

  get size(): number {
    return this.#entries.size
  }

  get(key: string): Value | undefined {
    return this.#entries.get(key)?.value
  }

  /** The new entry is never evicted at once, even if it exceeds the limit by itself. */
  set(key: string, value: Value, valueBytes: number): void {
    const bytes = key.length + valueBytes
    this.delete(key)
    this.#bytes += bytes
    for (const oldest of this.#entries.keys()) {
      if (this.size < this.#max.entries && this.#bytes <= this.#max.bytes) break
      this.delete(oldest)
    }
    this.#entries.set(key, { value, bytes })
  }

  delete(key: string): void {
    this.#bytes -= this.#entries.get(key)?.bytes ?? 0
    this.#entries.delete(key)
  }

  clear(): void {
    this.#entries.clear()
    this.#bytes = 0
  }

  *[Symbol.iterator](): Iterator<readonly [string, Value]> {
    for (const [key, { value }] of this.#entries) yield [key, value]
  }
}
