import type { Replaced } from '../bucket.js'
import type { Topic, TopicFamily, Topics, TouchedTopics } from '../topics.js'
import { RowTable, type RowTableOptions } from './row-table.js'

export interface IdTableOptions<Value> extends Omit<RowTableOptions<Value>, 'order'> {
  readonly keyOf: (id: string) => string
  readonly idOf: (value: Value) => string
}

/** A table of objects, sorted by their case-insensitive IDs. Each object has the topic `<prefix>:<id>`. */
export class IdTable<Value> extends RowTable<Value> {
  override readonly topics = { all: () => this.tableTopic(), one: (id: string) => this.topicOf(id) }
  readonly #options: IdTableOptions<Value>
  readonly #byIdTopics: TopicFamily

  constructor(registry: Topics, options: IdTableOptions<Value>) {
    super(registry, { ...options, order: options.idOf })
    this.#options = options
    this.#byIdTopics = registry.family(options.prefix, id => this.get(id) !== undefined)
  }

  get(id: string): Value | undefined {
    return this.withKey(this.#options.keyOf(id))
  }

  protected topicOf(id: string): Topic {
    return this.registry.of(this.#byIdTopics, id.toLowerCase())
  }

  protected override onReplaced(replaced: Replaced<Value>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    for (const row of [replaced.before, replaced.after])
      if (row !== undefined) touched.add(this.#byIdTopics, this.#options.idOf(row.value).toLowerCase())
  }
}
