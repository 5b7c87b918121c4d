import type { Subscription } from '../../store.js'
import type { Caller } from '../caller.js'
import { compareResult, compareTarget } from '../etcd-messages.js'
import type { Keyspace } from '../keyspace.js'
import { methods } from '../methods.js'
import { Gate } from './gate.js'
import { OwnLease } from './own-lease.js'
import { decodeRecord, encodeRecord, type LeaseRecord, type Life } from './record.js'
import type { ReadPeers, ReadSource } from './types.js'

/** Milliseconds for one attempt to write a record: a lease that is granted late is of no use. */
const writeTimeoutMs = 500

interface ReadLeaseParts {
  readonly caller: Caller
  readonly keys: Keyspace
  readonly self: Life
  readonly peers: ReadPeers
}

/** What the lease needs to know of the feed that it keeps changes back in. */
interface Followed {
  /** How far watchers are. */
  readonly reached: { readonly revision: number }
  /** Resolves when watchers have come to a revision. */
  until(revision: number): Promise<void>
  /** Gives watchers what they may see by now. */
  release(): void
}

/**
 * The lease under which one server of a store answers linearizable reads from memory, without asking a majority. Its
 * record is a note in the store; every server sees it in order with the changes, and keeps those back that the holder
 * may not have yet.
 */
export class ReadLease implements ReadSource {
  readonly #parts: ReadLeaseParts
  readonly #key: Buffer
  readonly #gate: Gate
  readonly #own: OwnLease
  readonly #followers = new Set<(revision: number) => void>()
  #record: LeaseRecord | undefined
  #recordAt = 0
  /** Whether the record of this moment is known, or later ones at least. */
  #isKnown = false
  #followed: Followed | undefined
  /** Each continues an {@link admit}. */
  #admitting: (() => void)[] = []

  constructor(parts: ReadLeaseParts) {
    const { caller, keys, self, peers } = parts
    this.#parts = parts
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

  /** Begins to keep changes back in a feed, and to answer other servers. */
  begin(followed: Followed): void {
    this.#followed = followed
    this.#parts.peers.serve(this)
  }

  /** Whether a key is that of the record. */
  isRecord(key: Buffer): boolean {
    return key.equals(this.#key)
  }

  /** Takes over a record as the feed brought it. */
  observe(value: Uint8Array | undefined, revision: number): void {
    if (revision <= this.#recordAt) return
    this.#recordAt = revision
    this.#record = value === undefined ? undefined : decodeRecord(value)
    if (this.#record?.state === 'broken' && this.#record.life === this.#parts.self.life) {
      this.#own.broken()
      this.#parts.caller.report({
        kind: 'lease-broken',
        message: 'another server revoked the read lease because this one was too slow to see its changes',
      })
    }
    this.#gate.observe(this.#record)
  }

  /** Reads the record, since the feed begins after it, or has missed some. Until then nothing may be seen. */
  async learn(): Promise<void> {
    this.#isKnown = false
    const { header, kvs } = await this.#parts.caller.ask(methods.range, { key: this.#key }, { hold: Infinity })
    const [found] = kvs
    // A record that is not there was never written, or deleted by somebody who is not a server.
    this.observe(found?.value, found?.modRevision ?? header.revision)
    this.#isKnown = true
    this.#opened()
  }

  /** Waits until what is known of a revision without the feed may be shown, as what was loaded. */
  async admit(revision: number): Promise<void> {
    while (!this.allows(revision)) {
      this.wait(revision)
      await new Promise<void>(resolve => {
        this.#admitting.push(resolve)
      })
    }
  }

  /** Whether watchers may see the changes of a revision. */
  allows(revision: number): boolean {
    return this.#isKnown && this.#gate.allows(revision)
  }

  /** Has the feed release what it keeps back once this revision may be seen. */
  wait(revision: number): void {
    if (this.#isKnown) this.#gate.wait(revision)
  }

  /** Tells other servers how far watchers here are. */
  tell(revision: number): void {
    for (const on of this.#followers) on(revision)
  }

  /** Also notes that a read came, which makes the lease worth having. */
  current(): number | undefined {
    this.#own.read()
    return this.#own.isValid ? this.#followed?.reached.revision : undefined
  }

  /** Asks the server that holds the lease for the revision of a read; undefined where there is none that answers. */
  async ask(): Promise<number | undefined> {
    const address = this.#gate.holder
    return address === undefined ? undefined : await this.#parts.peers.current(address).catch(() => undefined)
  }

  /** Whether another server holds the lease. */
  get isElsewhere(): boolean {
    return this.#gate.holder !== undefined
  }

  follow(on: (revision: number) => void): Subscription {
    this.#followers.add(on)
    if (this.#followed !== undefined) on(this.#followed.reached.revision)
    return {
      close: () => {
        this.#followers.delete(on)
      },
    }
  }

  async close(): Promise<void> {
    await this.#own.close()
    this.#gate.close()
  }

  #opened(): void {
    this.#followed?.release()
    for (const go of this.#admitting.splice(0)) go()
  }

  async #break(): Promise<void> {
    if (this.#record?.state === 'held') await this.#put({ ...this.#record, state: 'broken' })
  }

  /** Replaces the record that is known; undefined where another one stands there, or etcd did not answer in time. */
  async #put(record: LeaseRecord): Promise<number | undefined> {
    try {
      const { header, succeeded } = await this.#parts.caller.channel.call(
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
      await this.#followed?.until(header.revision)
      return header.revision
    } catch {
      return undefined
    }
  }
}
