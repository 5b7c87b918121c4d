import type { Subscription } from '../../../store.js'
import type { Caller } from '../caller.js'
import { compareResult, compareTarget } from '../protocol/etcd-messages.js'
import type { Keyspace } from '../keyspace.js'
import { methods } from '../protocol/methods.js'
import { Gate } from './gate.js'
import { OwnLease } from './own-lease.js'
import { decodeRecord, encodeRecord, type LeaseRecord, type ServerRun } from './record.js'
import type { ReadPeers, ReadSource } from './types.js'

/** Timeout for writing a lease record. A lease granted late is useless. */
const writeTimeoutMs = 500

interface ReadLeaseDeps {
  readonly caller: Caller
  readonly keys: Keyspace
  readonly self: ServerRun
  readonly peers: ReadPeers
}

/** The watch feed whose changes the lease withholds. */
interface GatedFeed {
  /** The revision that watchers have seen. */
  readonly reached: { readonly revision: number }
  until(revision: number): Promise<void>
  /** Publishes withheld changes that have become visible. */
  release(): void
}

/**
 * A lease that lets one server serve linearizable reads from memory without a quorum. Its record is an internal key.
 * Every server sees the record in order with the changes, and withholds changes that the holder may not have yet.
 */
export class ReadLease implements ReadSource {
  readonly #deps: ReadLeaseDeps
  readonly #key: Buffer
  readonly #gate: Gate
  readonly #own: OwnLease
  readonly #subscribers = new Set<(revision: number) => void>()
  #record: LeaseRecord | undefined
  #recordAt = 0
  #isKnown = false
  #feed: GatedFeed | undefined
  /** Resolvers of pending {@link waitUntilVisible} calls. */
  #admitting: (() => void)[] = []

  constructor(deps: ReadLeaseDeps) {
    const { caller, keys, self, peers } = deps
    this.#deps = deps
    this.#key = keys.note('read-lease')
    this.#gate = new Gate({
      clock: caller.clock,
      self,
      peers,
      onOpen: () => {
        this.#opened()
      },
      breakLease: () => this.#break(),
    })
    this.#own = new OwnLease({
      clock: caller.clock,
      standing: () => this.#gate.standing,
      isReachable: () => peers.address() !== '',
      onHeld: isHeld => {
        caller.report({
          kind: 'lease',
          message: isHeld
            ? 'this server acquired the read lease'
            : 'this server released the read lease because the read rate is low',
        })
      },
      put: state => this.#put({ ...self, state, address: peers.address() }),
    })
  }

  /** Starts gating a feed and serving other servers. */
  begin(followed: GatedFeed): void {
    this.#feed = followed
    this.#deps.peers.serve(this)
  }

  /** Whether this is the key of the lease record. */
  isRecord(key: Buffer): boolean {
    return key.equals(this.#key)
  }

  /** Applies a lease record from the watch feed. */
  observe(value: Uint8Array | undefined, revision: number): void {
    if (revision <= this.#recordAt) return
    this.#recordAt = revision
    this.#record = value === undefined ? undefined : decodeRecord(value)
    if (this.#record?.state === 'broken' && this.#record.life === this.#deps.self.life) {
      this.#own.broken()
      this.#deps.caller.report({
        kind: 'lease-broken',
        message: 'another server revoked the read lease because this one was too slow to see its changes',
      })
    }
    this.#gate.observe(this.#record)
  }

  /** Reads the record directly, for when the feed starts after it or has a gap. All changes are withheld until then. */
  async learn(): Promise<void> {
    this.#isKnown = false
    const { header, kvs } = await this.#deps.caller.ask(methods.range, { key: this.#key }, { hold: Infinity })
    const [found] = kvs
    // A missing record was never written, or was deleted by something other than a server.
    this.observe(found?.value, found?.modRevision ?? header.revision)
    this.#isKnown = true
    this.#opened()
  }

  /** Waits until data read outside the feed, such as by a load, may be exposed at this revision. */
  async admit(revision: number): Promise<void> {
    while (!this.allows(revision)) {
      this.wait(revision)
      await new Promise<void>(resolve => {
        this.#admitting.push(resolve)
      })
    }
  }

  /** Whether watchers may see the changes at a revision. */
  allows(revision: number): boolean {
    return this.#isKnown && this.#gate.allows(revision)
  }

  /** Makes the feed release its withheld changes once this revision is allowed. */
  wait(revision: number): void {
    if (this.#isKnown) this.#gate.wait(revision)
  }

  /** Reports the local watchers' revision to other servers. */
  tell(revision: number): void {
    for (const on of this.#subscribers) on(revision)
  }

  /** Returns the published revision if this server holds the lease. Also counts as a read toward acquiring it. */
  current(): number | undefined {
    this.#own.read()
    return this.#own.isValid ? this.#feed?.reached.revision : undefined
  }

  /** Requests the read revision from the lease holder. Returns undefined if there is none or it does not respond. */
  async ask(): Promise<number | undefined> {
    const address = this.#gate.holder
    return address === undefined ? undefined : await this.#deps.peers.current(address).catch(() => undefined)
  }

  get isElsewhere(): boolean {
    return this.#gate.holder !== undefined
  }

  follow(on: (revision: number) => void): Subscription {
    this.#subscribers.add(on)
    if (this.#feed !== undefined) on(this.#feed.reached.revision)
    return {
      close: () => {
        this.#subscribers.delete(on)
      },
    }
  }

  async close(): Promise<void> {
    await this.#own.close()
    this.#gate.close()
  }

  #opened(): void {
    this.#feed?.release()
    for (const go of this.#admitting.splice(0)) go()
  }

  async #break(): Promise<void> {
    if (this.#record?.state === 'held') await this.#put({ ...this.#record, state: 'broken' })
  }

  /** Replaces the last seen record. Returns undefined on a conflict or if etcd does not respond in time. */
  async #put(record: LeaseRecord): Promise<number | undefined> {
    try {
      const { header, succeeded } = await this.#deps.caller.channel.call(
        methods.txn,
        {
          compare: [
            {
              result: compareResult.equal,
              target: compareTarget.mod,
              key: this.#key,
              modRevision: this.#record === undefined ? 0 : this.#recordAt,
            },
          ],
          success: [{ requestPut: { key: this.#key, value: encodeRecord(record) } }],
        },
        { timeout: writeTimeoutMs, needsLeader: true },
      )
      if (!succeeded) return undefined
      await this.#feed?.until(header.revision)
      return header.revision
    } catch {
      return undefined
    }
  }
}
