/** Caches each value for as long as something else references it. */
export class WeakCache<Value extends object> {
  readonly #values = new Map<string, WeakRef<Value>>()
  readonly #cleanup = new FinalizationRegistry<string>(key => {
    if (this.#values.get(key)?.deref() === undefined) this.#values.delete(key)
  })

  get(key: string, create: () => Value): Value {
    const cached = this.#values.get(key)?.deref()
    if (cached !== undefined) return cached
    const value = create()
    this.#values.set(key, new WeakRef(value))
    this.#cleanup.register(value, key)
    return value
  }
}
