import type { Index } from '../bucket.js'
import type { Topics } from '../topics.js'
import { IdTable, type IdTableOptions } from './id-table.js'

/** A table of objects with an ID and a case-insensitive name. */
export class NamedRows<Value> extends IdTable<Value> {
  readonly #byName: Index<Value>

  constructor(registry: Topics, options: IdTableOptions<Value> & { readonly nameOf: (value: Value) => string }) {
    super(registry, options)
    this.#byName = this.index(value => [options.nameOf(value).toLowerCase()])
  }

  named(name: string): Value | undefined {
    return this.allNamed(name)[0]
  }

  /** For a table whose names are not unique. */
  allNamed(name: string): readonly Value[] {
    return this.#byName.values(name.toLowerCase())
  }
}
