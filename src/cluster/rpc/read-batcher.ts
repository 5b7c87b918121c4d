import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../lib/async/clock.js'
import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import { MusterError } from '../../lib/errors.js'
import { keepNewest } from '../../lib/data/keep-newest.js'
import { batchedReadHeaders } from './forwarded-headers.js'
import { encodeReads, maxReads, PartReader } from './read-batch-format.js'
import type { Exchange, Pools, InFlightRequest } from './pools.js'
import { readBatchPath, headers, protocolRange } from './protocol.js'
import type { BatchedRead, ProxyOptions, CompleteResponse } from './types.js'

/** Maximum combined length of a read's target and headers. Longer reads are sent separately. */
const maxLength = 4096
/** How many unbatchable targets to remember, and for how many milliseconds. */
const unbatchableLimits = { targets: 1024, ms: 10_000 }

/** `unreachable` means that nothing was written; `alone` means that the read must be forwarded separately. */
type Outcome = 'answered' | 'unreachable' | 'alone'

interface QueuedRead {
  readonly target: string
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly requestHeaders: readonly string[]
  readonly responseHeaders: readonly string[]
  readonly settle: (outcome: Outcome) => void
}

type Read = QueuedRead & BatchedRead

/**
 * Forwards all reads of one event loop turn in a single request per agent. Under load this takes a fraction of the
 * work, and even less with encryption, since the cost depends on the number of socket reads and writes rather than on
 * bytes.
 */
export class ReadBatcher {
  readonly #pools: Pools
  readonly #clock: Clock
  readonly #waiting = new Map<string, QueuedRead[]>()
  readonly #unbatchable = new Map<string, number>()

  constructor(pools: Pools, clock: Clock) {
    this.#pools = pools
    this.#clock = clock
  }

  /** Forwards a non-blocking GET without a body and writes its response. */
  send(
    address: string,
    request: IncomingMessage,
    response: ServerResponse,
    { target = request.url ?? '/', requestHeaders = [], responseHeaders = [] }: ProxyOptions,
  ): Promise<Outcome> {
    const aloneUntil = this.#unbatchable.get(target)
    if (aloneUntil !== undefined && this.#clock.monotonic() < aloneUntil) return Promise.resolve('alone')
    return new Promise(settle => {
      const one = { target, request, response, requestHeaders, responseHeaders, settle }
      const waiting = this.#waiting.get(address)
      if (waiting !== undefined) waiting.push(one)
      else {
        this.#waiting.set(address, [one])
        if (this.#waiting.size === 1)
          setImmediate(() => {
            this.#sendAll()
          })
      }
    })
  }

  #sendAll(): void {
    const all = [...this.#waiting]
    this.#waiting.clear()
    for (const [address, waiting] of all) {
      const reads: Read[] = []
      for (const one of waiting) {
        // A batch of one costs more than a plain request.
        const headers = waiting.length === 1 ? undefined : headersFor(one)
        if (headers === undefined) one.settle('alone')
        else reads.push({ ...one, headers })
      }
      for (let from = 0; from < reads.length; from += maxReads)
        void new ReadBatch(reads.slice(from, from + maxReads), target => {
          this.#remember(target)
        }).begin(this.#pools, address)
    }
  }

  #remember(target: string): void {
    this.#unbatchable.delete(target)
    this.#unbatchable.set(target, this.#clock.monotonic() + unbatchableLimits.ms)
    keepNewest(this.#unbatchable, unbatchableLimits.targets)
  }
}

/** Returns the headers for a batched read, or undefined if it is too large. */
function headersFor({ target, request, requestHeaders }: QueuedRead): readonly string[] | undefined {
  const all = batchedReadHeaders(request, requestHeaders)
  return all.reduce((sum, { length }) => sum + length, target.length) > maxLength ? undefined : all
}

class ReadBatch implements Exchange {
  /** Indexed by position in the request; undefined once settled. */
  readonly #reads: (Read | undefined)[]
  readonly #parts = new PartReader((at, response) => {
    this.#onResponse(at, response)
  })
  readonly #onUnbatchable: (target: string) => void
  #status = 0
  #isRefused = false
  #openClients: number
  #underWay: InFlightRequest | undefined

  /** @param wentAlone called for each read that must be resent separately */
  constructor(reads: readonly Read[], wentAlone: (target: string) => void) {
    this.#reads = [...reads]
    this.#openClients = reads.length
    this.#onUnbatchable = wentAlone
  }

  async begin(pools: Pools, address: string): Promise<void> {
    const reads = this.#reads.filter(read => read !== undefined)
    for (const { response } of reads)
      response.once('close', () => {
        this.#openClients--
        if (this.#openClients === 0) this.#abandon()
      })
    const request = {
      method: 'POST',
      path: readBatchPath,
      headers: [headers.protocol, protocolRange],
      body: encodeReads(reads),
    }
    this.#underWay = await pools.send(address, 'long', request, this)
    if (this.#openClients === 0) this.#abandon()
  }

  head(status: number, rawHeaders: readonly string[]): void {
    this.#status = status
    this.#isRefused = rawHeaders.some((name, i) => i % 2 === 0 && name.toLowerCase() === headers.elsewhere)
  }

  data(chunk: Buffer): void {
    if (this.#status === 200) this.#parts.read(chunk)
  }

  end(): void {
    this.#settleRest(this.#isRefused ? 'unreachable' : 'alone')
  }

  failed(): void {
    this.#settleRest('unreachable')
  }

  #onResponse(at: number, response: CompleteResponse | undefined): void {
    const read = this.#reads[at]
    if (read === undefined)
      throw new MusterError('CLUSTER_MESSAGE', 'the batch response has an entry that matches no read')
    this.#reads[at] = undefined
    this.#settle(read, response !== undefined && write(read, response) ? 'answered' : 'alone')
  }

  /** Called once all clients have finished or disconnected. */
  #abandon(): void {
    if (this.#reads.every(read => read === undefined)) return
    this.#settleRest('answered')
    this.#underWay?.cut()
  }

  #settleRest(outcome: Outcome): void {
    for (const read of this.#reads.splice(0)) if (read !== undefined) this.#settle(read, outcome)
  }

  #settle(read: Read, outcome: Outcome): void {
    if (outcome === 'alone') this.#onUnbatchable(read.target)
    read.settle(outcome)
  }
}

/**
 * Writes a response to its client. Returns false without writing if it is not valid HTTP, since the client would hang
 * or mistake the excess for its next response.
 */
function write({ response, responseHeaders }: Read, { status, headers: own, bytes }: CompleteResponse): boolean {
  if (response.destroyed) return true
  const length = own.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-length')
  if (status < 200 || (length >= 0 && own[length + 1] !== String(bytes.length))) return false
  try {
    response.writeHead(status, [...responseHeaders, ...own])
  } catch {
    return false
  }
  endInOneWrite(response, bytes)
  return true
}
