import path from 'node:path'
import type { Clock, Timer } from '../../lib/async/clock.js'
import { TokenBucket } from '../../lib/async/token-bucket.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { shuffled } from '../../lib/data/shuffled.js'
import { errorMessage } from '../../lib/errors.js'
import { replaceFile } from '../../lib/fs/durable-files.js'
import { readSmallFile } from '../../lib/fs/small-files.js'
import { hostPort } from '../../lib/net/host-port.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { Member, MemberStatus } from '../types.js'

/** Maximum addresses in each of the lists `members` and `joined`. */
const maxAddresses = 32
/** The burst lets the file follow a cluster that is being set up. */
const writeLimit = { rate: 1 / 60, burst: 10 }

interface KnownAddressesDeps {
  readonly dataDir: string
  readonly clock: Clock
  /** Returns a number in [0, 1). */
  readonly random: () => number
  readonly log: Logger
}

/** Where a client agent searches for servers if those that it knows are gone. Persisted in `known-addresses.json`. */
export class KnownAddresses {
  readonly #deps: KnownAddressesDeps
  readonly #file: string
  readonly #limit: TokenBucket
  readonly #failures: DeduplicatingLog
  #members: readonly string[] = []
  #joined: readonly string[] = []
  #persisted: string
  #writing: Promise<void> = Promise.resolve()
  #timer: Timer | undefined
  #isClosed = false

  constructor(deps: KnownAddressesDeps) {
    const { dataDir, clock, log } = deps
    this.#deps = deps
    this.#file = path.join(dataDir, 'known-addresses.json')
    this.#limit = new TokenBucket(writeLimit, clock.monotonic())
    this.#failures = new DeduplicatingLog(log, clock)
    try {
      const { members, joined } = fieldsOf(JSON.parse(readSmallFile(this.#file) ?? '{}'))
      this.#members = readAddresses(members)
      this.#joined = readAddresses(joined)
    } catch (error) {
      log.warn('failed to read the known addresses', { file: this.#file, error: errorMessage(error) })
    }
    this.#persisted = this.#encode()
  }

  /** The cluster addresses of some other members. */
  get members(): readonly string[] {
    return this.#members
  }

  /** The addresses of the last `muster join`. */
  get joined(): readonly string[] {
    return this.#joined
  }

  /** Prefers live members, and among them those already chosen, so that changes in a large cluster cause few writes. */
  setMembers(others: readonly Member[]): void {
    const chosen = new Set(this.#members)
    const choose = (wanted: MemberStatus): readonly string[] => {
      const all = others.flatMap(({ status, address, port }) => (status === wanted ? hostPort(address, port) : []))
      return [...all.filter(one => chosen.has(one)), ...shuffled(all, this.#deps.random)]
    }
    this.#members = [...new Set([...choose('alive'), ...choose('failed')])].slice(0, maxAddresses).sort()
    this.#writeSoon()
  }

  setJoined(addresses: readonly string[]): void {
    this.#joined = addresses.slice(0, maxAddresses)
    this.#write()
  }

  /** Writes pending changes. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#write()
    await this.#writing
  }

  #writeSoon(): void {
    const { clock } = this.#deps
    if (this.#isClosed || this.#timer !== undefined || this.#encode() === this.#persisted) return
    const waitMs = this.#limit.take(clock.monotonic())
    if (waitMs === 0) this.#write()
    else
      this.#timer = clock.after(waitMs, () => {
        this.#timer = undefined
        this.#writeSoon()
      })
  }

  #write(): void {
    this.#writing = this.#writing.then(async () => {
      const text = this.#encode()
      if (text === this.#persisted) return
      try {
        await replaceFile(this.#file, text)
        this.#persisted = text
      } catch (error) {
        const fields = { file: this.#file, error: errorMessage(error) }
        this.#failures.log('warn', 'failed to persist the known addresses; retrying', fields.error, fields)
        this.#writeSoon()
      }
    })
  }

  #encode(): string {
    return `${JSON.stringify({ members: this.#members, joined: this.#joined })}\n`
  }
}

const readAddresses = (list: unknown): readonly string[] =>
  Array.isArray(list) ? list.filter(one => typeof one === 'string').slice(0, maxAddresses) : []
