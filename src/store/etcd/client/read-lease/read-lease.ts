import type { Subscription } from '../../../store.js'
import type { EtcdClient } from '../etcd-client.js'
import { compareResult, compareTarget } from '../protocol/etcd-messages.js'
import type { Keyspace } from '../keyspace.js'
import { methods } from '../protocol/methods.js'
import { VisibilityGate } from './visibility-gate.js'
import { LocalLease } from './local-lease.js'
import { decodeRecord, encodeRecord, type LeaseRecord, type ServerRun } from './record.js'
import type { ReadPeers, ReadSource } from './types.js'

/** Timeout for writing a lease record. A lease granted late is useless. */
const writeTimeoutMs = 500

interface ReadLeaseDeps {
  readonly client: EtcdClient
  readonly keys: Keyspace
  readonly self: ServerRun
  readonly peers: ReadPeers
}

/** The store's watch on etcd, whose changes are withheld from local watchers until the lease holder has them. */
interface GatedFeed {
  /** The revision that watchers have seen. */
  readonly published: { readonly revision: number }
  waitFor(revision: number): Promise<void>
  /** Publishes withheld changes that have become visible. */
  publishWithheld(): void
}

/**
 * A lease that lets one server serve linearizable reads from memory without a quorum. It is not an etcd lease: a record
 * in an etcd key, hidden from the store's users, names the holder. Every server sees the record in order with the
 * changes, and withholds changes that the holder may not have yet.
 */
export class ReadLease implements ReadSource {
  readonly #deps: ReadLeaseDeps
  readonly #key: Buffer
  readonly #gate: VisibilityGate
  readonly #localLease: LocalLease
  readonly #subscribers = new Set<(revision: number) => void>()
  #record: LeaseRecord | undefined
  #recordRevision = 0
  #isRecordLoaded = false
  #feed: GatedFeed | undefined
  /** Resolvers of pending {@link waitUntilVisible} calls. */
  #visibilityWaiters: (() => void)[] = []

  constructor(deps: ReadLeaseDeps) {
    const { client, keys, self, peers } = deps
    this.#deps = deps
    this.#key = keys.internalKey('read-lease')
    this.#gate = new VisibilityGate({
      clock: client.clock,
      self,
      peers,
      onOpen: () => {
        this.#onGateOpen()
      },
      breakLease: () => this.#breakLease(),
    })
    this.#localLease = new LocalLease({
      clock: client.clock,
      status: () => this.#gate.status,
      isReachable: () => peers.address() !== '',
      onHeldChange: isHeld => {
        client.report({
          kind: 'read-lease-changed',
          message: isHeld
            ? 'this server acquired the read lease'
            : 'this server released the read lease because the read rate is low',
        })
      },
      put: state => this.#put({ ...self, state, address: peers.address() }),
    })
  }

  /** Sets the feed whose changes this lease withholds, and starts serving the other servers' revision requests. */
  attach(feed: GatedFeed): void {
    this.#feed = feed
    this.#deps.peers.serve(this)
  }

  /** Whether this is the etcd key that stores the lease record. */
  isRecordKey(key: Buffer): boolean {
    return key.equals(this.#key)
  }

  /** Applies a lease record from the watch feed. `value` is undefined if the key was deleted or does not exist. */
  observe(value: Uint8Array | undefined, revision: number): void {
    if (revision <= this.#recordRevision) return
    this.#recordRevision = revision
    this.#record = value === undefined ? undefined : decodeRecord(value)
    if (this.#record?.state === 'broken' && this.#record.runId === this.#deps.self.runId) {
      this.#localLease.onBroken()
      this.#deps.client.report({
        kind: 'read-lease-revoked',
        message: 'another server revoked the read lease because this one was too slow to see its changes',
      })
    }
    this.#gate.observe(this.#record)
  }

  /** Reads the record directly, for when the feed starts after it or has a gap. All changes are withheld until then. */
  async loadRecord(): Promise<void> {
    this.#isRecordLoaded = false
    const { header, kvs } = await this.#deps.client.call(methods.range, { key: this.#key }, { holdTimeoutMs: Infinity })
    const [found] = kvs
    // A missing record was never written, or was deleted by something other than a server.
    this.observe(found?.value, found?.modRevision ?? header.revision)
    this.#isRecordLoaded = true
    this.#onGateOpen()
  }

  /** Waits until data read outside the feed, such as by a load, may be exposed at this revision. */
  async waitUntilVisible(revision: number): Promise<void> {
    while (!this.allows(revision)) {
      this.notifyWhenAllowed(revision)
      await new Promise<void>(resolve => {
        this.#visibilityWaiters.push(resolve)
      })
    }
  }

  /** Whether watchers may see the changes at a revision. */
  allows(revision: number): boolean {
    return this.#isRecordLoaded && this.#gate.allows(revision)
  }

  /** Makes the feed release its withheld changes once this revision is allowed. */
  notifyWhenAllowed(revision: number): void {
    if (this.#isRecordLoaded) this.#gate.notifyWhenAllowed(revision)
  }

  /** Reports the local watchers' revision to other servers. */
  announceRevision(revision: number): void {
    for (const on of this.#subscribers) on(revision)
  }

  /** Returns the watchers' revision if this server holds the lease. Each call counts toward acquiring the lease. */
  readRevision(): number | undefined {
    this.#localLease.recordRead()
    return this.#localLease.isValid ? this.#feed?.published.revision : undefined
  }

  /** Requests the read revision from the lease holder. Returns undefined if there is none or it does not respond. */
  async fetchHolderRevision(): Promise<number | undefined> {
    const address = this.#gate.holder
    return address === undefined ? undefined : await this.#deps.peers.readRevision(address).catch(() => undefined)
  }

  get isHeldRemotely(): boolean {
    return this.#gate.holder !== undefined
  }

  /** Streams the local watchers' revision to another server, starting with the current one. */
  watch(on: (revision: number) => void): Subscription {
    this.#subscribers.add(on)
    if (this.#feed !== undefined) on(this.#feed.published.revision)
    return {
      close: () => {
        this.#subscribers.delete(on)
      },
    }
  }

  async close(): Promise<void> {
    await this.#localLease.close()
    this.#gate.close()
  }

  #onGateOpen(): void {
    this.#feed?.publishWithheld()
    for (const resolve of this.#visibilityWaiters.splice(0)) resolve()
  }

  async #breakLease(): Promise<void> {
    if (this.#record?.state === 'held') await this.#put({ ...this.#record, state: 'broken' })
  }

  /** Replaces the last seen record. Returns the write's revision, or undefined on a conflict, error or timeout. */
  async #put(record: LeaseRecord): Promise<number | undefined> {
    try {
      const { header, succeeded } = await this.#deps.client.channel.call(
        methods.txn,
        {
          compare: [
            {
              result: compareResult.equal,
              target: compareTarget.mod,
              key: this.#key,
              modRevision: this.#record === undefined ? 0 : this.#recordRevision,
            },
          ],
          success: [{ requestPut: { key: this.#key, value: encodeRecord(record) } }],
        },
        { timeout: writeTimeoutMs, needsLeader: true },
      )
      if (!succeeded) return undefined
      await this.#feed?.waitFor(header.revision)
      return header.revision
    } catch {
      return undefined
    }
  }
}
