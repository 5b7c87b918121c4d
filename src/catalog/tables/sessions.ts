import type { Replaced } from '../bucket.js'
import { sessionKey } from '../keys.js'
import { pair } from '../order.js'
import { decodeSession } from '../sessions/session-codec.js'
import { checksOf, type Session, type SessionListener } from '../sessions/types.js'
import type { Topics, TouchedTopics } from '../topics.js'
import { IdTable } from './id-table.js'

/** Sessions, indexed by ID, node and check. */
export class SessionTable extends IdTable<Session> {
  override readonly topics = {
    all: () => this.tableTopic(),
    one: (id: string) => this.topicOf(id),
    ofNode: (node: string) => this.registry.of(this.#byNodeTopics, node.toLowerCase()),
  }
  listeners = new Set<SessionListener>()
  readonly #byNodeTopics = this.registry.family('node-sessions', node => this.#byNode.has(node))
  readonly #byNode = this.index(({ node }) => [node.toLowerCase()])
  readonly #byCheck = this.index(session =>
    [...checksOf(session)].map(check => pair(session.node.toLowerCase(), check)),
  )

  constructor(registry: Topics) {
    super(registry, {
      prefix: 'session',
      topic: 'sessions',
      keyOf: id => sessionKey(id.toLowerCase()),
      decode: decodeSession,
      idOf: ({ id }) => id,
    })
  }

  ofNode(node: string): readonly Session[] {
    return this.#byNode.values(node.toLowerCase())
  }
  /** Returns the sessions that are invalidated if this check turns critical or is removed. */
  ofCheck(node: string, check: string): readonly Session[] {
    return this.#byCheck.values(pair(node.toLowerCase(), check))
  }

  protected override onReplaced(replaced: Replaced<Session>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    const { before, after } = replaced
    if (before !== undefined) for (const listener of this.listeners) listener.onInvalidated(before.value.id)
    if (after !== undefined) for (const listener of this.listeners) listener.onCreated(after.value)
    for (const row of [before, after])
      if (row !== undefined) touched.add(this.#byNodeTopics, row.value.node.toLowerCase())
  }

  takeOver(previous: SessionTable): void {
    this.listeners = previous.listeners
    for (const listener of this.listeners) {
      for (const { id, modified } of previous.all()) if (this.get(id)?.modified !== modified) listener.onInvalidated(id)
      for (const session of this.all())
        if (previous.get(session.id)?.modified !== session.modified) listener.onCreated(session)
    }
  }
}
