import { revision, type StoreEntry, type Revision } from '../../store/index.js'
import type { PlannedWrite, RangeDelete } from '../api.js'
import { decodeCheck, decodeNode, decodeService } from '../entry-codec.js'
import type { DraftReads } from '../commands/kv/key-draft.js'
import { checkKey, kvKey, lockDelayKey, lockKey, nodeKey, serviceKey, sessionKey, tableOf } from '../keys.js'
import { assertKv, decodeKv } from '../kv/kv-codec.js'
import { decodeLock } from '../kv/lock-codec.js'
import type { KvEntry, KvLock } from '../kv/types.js'
import { nodeNamed } from '../named-node.js'
import { sameName } from '../../lib/text/same-name.js'
import { compareText } from '../../lib/text/text-order.js'
import { decodeSession } from '../sessions/session-codec.js'
import type { Session } from '../sessions/types.js'
import type { Check, Node, Service } from '../types.js'

/** Placeholder for the revision that the transaction will get. It never matches an index from a client. */
export const pending = revision(-1)

/** The values that the transaction has written, by key; undefined for deleted keys. */
type Layer<Value> = Map<string, Value | undefined>

type KeyWrite = Exclude<PlannedWrite, RangeDelete>

/** The catalog overlaid with the writes of a transaction's earlier operations. */
export class Overlay implements DraftReads {
  readonly unreadableKeys: DraftReads['unreadableKeys']
  readonly revision: Revision
  readonly queries: DraftReads['queries']
  readonly members: DraftReads['members']
  readonly enrollments: DraftReads['enrollments']
  readonly tokens: DraftReads['tokens']
  readonly mirror: DraftReads['mirror']
  readonly origins: DraftReads['origins']
  readonly digests: DraftReads['digests']
  readonly #base: DraftReads
  readonly #nodes: Layer<Node> = new Map()
  readonly #services: Layer<Service> = new Map()
  readonly #checks: Layer<Check> = new Map()
  readonly #sessions: Layer<Session> = new Map()
  readonly #kv: Layer<KvEntry> = new Map()
  readonly #locks: Layer<KvLock> = new Map()
  readonly #marks: Layer<true> = new Map()

  readonly nodes: DraftReads['nodes'] = {
    find: nameOrId => this.#findNode(nameOrId),
    withId: id => this.#writtenNodeWithId(id) ?? this.#unlessWritten(this.#base.nodes.withId(id)),
  }

  readonly services: DraftReads['services'] = {
    spellings: name => this.#base.services.spellings(name),
    get: (node, id) => layered(this.#services, serviceKey(node, id), () => this.#base.services.get(node, id)),
    ofNode: node =>
      merged(
        this.#base.services.ofNode(node),
        this.#services,
        one => serviceKey(one.node, one.id),
        one => sameName(one.node, node),
      ),
  }

  readonly checks: DraftReads['checks'] = {
    get: (node, id) => layered(this.#checks, checkKey(node, id), () => this.#base.checks.get(node, id)),
    ofNode: node =>
      merged(
        this.#base.checks.ofNode(node),
        this.#checks,
        one => checkKey(one.node, one.id),
        one => sameName(one.node, node),
      ),
    ofInstance: (node, serviceId) => this.checks.ofNode(node).filter(check => check.serviceId === serviceId),
  }

  // Transactions can invalidate sessions but not create them.
  readonly sessions: DraftReads['sessions'] = {
    get: id => layered(this.#sessions, sessionKey(id.toLowerCase()), () => this.#base.sessions.get(id)),
    ofNode: node => this.#base.sessions.ofNode(node).filter(one => this.sessions.get(one.id) !== undefined),
    ofCheck: (node, check) =>
      this.#base.sessions.ofCheck(node, check).filter(one => this.sessions.get(one.id) !== undefined),
  }

  readonly kv: DraftReads['kv'] = {
    get: key => {
      const entry = layered(this.#kv, kvKey(key), () => this.#base.kv.get(key))
      const lock = this.locks.get(key)
      return entry && { ...entry, session: lock?.session ?? '', lockIndex: lock?.lockIndex ?? 0 }
    },
    below: prefix => this.#kvBelow(prefix),
    keysBelow: prefix => {
      if (this.#kv.size === 0) return this.#base.kv.keysBelow(prefix)
      const keys = new Set(this.#base.kv.keysBelow(prefix))
      for (const [storeKey, entry] of this.#kv) {
        const key = storeKey.slice(kvKey('').length)
        if (entry === undefined) keys.delete(key)
        else if (key.startsWith(prefix)) keys.add(key)
      }
      return [...keys].sort(compareText)
    },
  }

  readonly locks: DraftReads['locks'] = {
    get: key => layered(this.#locks, lockKey(key), () => this.#base.locks.get(key)),
    heldBy: session => {
      const held = new Set(this.#base.locks.heldBy(session))
      for (const [storeKey, lock] of this.#locks) {
        const key = storeKey.slice(lockKey('').length)
        if (lock?.session === session) held.add(key)
        else held.delete(key)
      }
      return [...held].sort(compareText)
    },
  }

  readonly lockDelays: DraftReads['lockDelays'] = {
    get: key => this.#base.lockDelays.get(key),
    has: key =>
      layered(this.#marks, lockDelayKey(key), () => (this.#base.lockDelays.has(key) ? true : undefined)) === true,
  }

  readonly guards: DraftReads['guards'] = {
    get: storeKey => (this.#marks.has(storeKey) ? pending : this.#base.guards.get(storeKey)),
  }

  constructor(base: DraftReads) {
    this.#base = base
    this.unreadableKeys = base.unreadableKeys
    this.revision = base.revision
    this.queries = base.queries
    this.members = base.members
    this.enrollments = base.enrollments
    this.tokens = base.tokens
    this.mirror = base.mirror
    this.origins = base.origins
    this.digests = base.digests
  }

  /** Applies writes to the overlay. */
  apply(writes: readonly PlannedWrite[]): void {
    for (const write of writes.flatMap(eachKey)) {
      const { key } = write
      const entry = write.kind === 'put' ? { key, value: write.value, created: pending, modified: pending } : undefined
      switch (tableOf(key)) {
        case 'node':
          this.#nodes.set(
            key,
            entry && withCreateRevision(decodeNode(entry), decoded => nodeNamed(this.#base, decoded.node)),
          )
          break
        case 'service':
          this.#services.set(
            key,
            entry && withCreateRevision(decodeService(entry), ({ node, id }) => this.#base.services.get(node, id)),
          )
          break
        case 'check':
          this.#checks.set(
            key,
            entry && withCreateRevision(decodeCheck(entry), ({ node, id }) => this.#base.checks.get(node, id)),
          )
          break
        case 'session':
          this.#sessions.set(key, entry && decodeSession(entry))
          break
        case 'kv':
          this.#kv.set(key, entry && this.#kvEntry(entry))
          break
        case 'lock':
          this.#locks.set(key, entry && decodeLock(entry))
          break
        default:
          this.#marks.set(key, entry && true)
      }
    }
  }

  #findNode(nameOrId: string): Node | undefined {
    const key = nodeKey(nameOrId)
    if (this.#nodes.has(key)) return this.#nodes.get(key)
    const found = this.#base.nodes.find(nameOrId)
    if (found !== undefined && sameName(found.node, nameOrId)) return found
    return this.#writtenNodeWithId(nameOrId) ?? this.#unlessWritten(found)
  }

  #writtenNodeWithId(id: string): Node | undefined {
    return [...this.#nodes.values()].find(node => node !== undefined && node.id !== '' && sameName(node.id, id))
  }

  #unlessWritten(stored: Node | undefined): Node | undefined {
    return stored === undefined || this.#nodes.has(nodeKey(stored.node)) ? undefined : stored
  }

  *#kvBelow(prefix: string): Iterable<KvEntry> {
    for (const key of this.kv.keysBelow(prefix)) {
      const entry = this.kv.get(key)
      if (entry !== undefined) yield entry
    }
  }

  #kvEntry(entry: StoreEntry): KvEntry {
    const key = entry.key.slice(kvKey('').length)
    return {
      key,
      ...decodeKv(assertKv(entry)),
      session: '',
      lockIndex: 0,
      created: this.#base.kv.get(key)?.created ?? pending,
      modified: pending,
    }
  }
}

const eachKey = (write: PlannedWrite): readonly KeyWrite[] =>
  write.kind === 'delete-range' ? write.keys.map(key => ({ kind: 'delete' as const, key })) : [write]

const layered = <Value>(layer: Layer<Value>, key: string, below: () => Value | undefined): Value | undefined =>
  layer.has(key) ? layer.get(key) : below()

function merged<Value>(
  below: readonly Value[],
  layer: Layer<Value>,
  keyOf: (value: Value) => string,
  belongs: (value: Value) => boolean,
): readonly Value[] {
  const written = [...layer.values()].filter((value): value is Value & {} => value !== undefined && belongs(value))
  return [...below.filter(value => !layer.has(keyOf(value))), ...written]
}

/** Preserves the create revision of the entry being replaced. */
const withCreateRevision = <Value extends Node | Service | Check>(
  value: Value,
  existing: (value: Value) => { readonly created: Node['created'] } | undefined,
): Value => ({ ...value, created: existing(value)?.created ?? pending })
