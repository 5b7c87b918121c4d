import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../lib/async/clock.js'
import { declaredContentLength } from '../../lib/http/buffered-body.js'
import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import { MusterError } from '../../lib/errors.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { batchedHeaders } from './forwarded-headers.js'
import { encodeBatch, maxBatchSize, PartReader } from './batch-format.js'
import type { Pools } from './pools.js'
import type { ResponseListener, InFlightRequest } from './outgoing-request.js'
import { batchPaths, headers, protocolRange } from './protocol.js'
import { respondConnectionLost } from './proxy.js'
import type { BatchedRequest, ProxyOptions, CompleteResponse } from './types.js'

/** Maximum length of a request's target and headers, and of its body. Longer requests are sent separately. */
const maxLength = 4096
/** How many unbatchable targets and agents to remember, and for how many milliseconds. */
const unbatchableLimits = { entries: 1024, ms: 10_000 }

/** `done`: the client has a response or is gone. `unreachable`: try another agent. `unbatched`: send it separately. */
type BatchOutcome = 'done' | 'unreachable' | 'unbatched'

interface QueuedRequest {
  readonly target: string
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly options: ProxyOptions
  readonly settle: (outcome: BatchOutcome) => void
}

type BatchEntry = Omit<QueuedRequest, 'request'> & BatchedRequest

/**
 * Forwards the HTTP API reads, or writes, that arrive in one event loop turn in a single request per agent. Under load
 * this takes a fraction of the work, and even less with encryption, since the cost depends on the number of socket
 * reads and writes rather than on bytes.
 */
export class RequestBatcher {
  readonly #pools: Pools
  readonly #clock: Clock
  readonly #kind: keyof typeof batchPaths
  readonly #queues = new Map<string, QueuedRequest[]>()
  /** Targets and addresses whose requests go separately, and until when. */
  readonly #unbatchable = new Map<string, number>()

  constructor(pools: Pools, clock: Clock, kind: keyof typeof batchPaths) {
    this.#pools = pools
    this.#clock = clock
    this.#kind = kind
  }

  /**
   * Forwards a non-blocking request and writes its response.
   * @param sendUnbatched forwards it separately; resolves like this method
   * @returns false if it is safe to try another agent
   */
  async send(
    address: string,
    request: IncomingMessage,
    response: ServerResponse,
    options: ProxyOptions,
    sendUnbatched: () => Promise<boolean>,
  ): Promise<boolean> {
    const { target = request.url ?? '/' } = options
    if (this.#isUnbatchable(target) || this.#isUnbatchable(address)) return await sendUnbatched()
    const outcome = await new Promise<BatchOutcome>(settle => {
      this.#enqueue(address, { target, request, response, options, settle })
    })
    return outcome === 'unbatched' ? await sendUnbatched() : outcome === 'done'
  }

  #enqueue(address: string, one: QueuedRequest): void {
    const queue = this.#queues.get(address)
    if (queue !== undefined) queue.push(one)
    // The first queue of this turn schedules the sending of all.
    else if (this.#queues.set(address, [one]).size === 1) setImmediate(this.#sendAll)
  }

  readonly #sendAll = (): void => {
    const all = [...this.#queues]
    this.#queues.clear()
    for (const [address, queue] of all) {
      const entries: BatchEntry[] = []
      for (const one of queue) {
        // A batch of one costs more than a plain request.
        const entry = queue.length === 1 ? undefined : toBatchEntry(one)
        if (entry === undefined) one.settle('unbatched')
        else entries.push(entry)
      }
      for (let from = 0; from < entries.length; from += maxBatchSize)
        new InFlightBatch(this.#kind, address, entries.slice(from, from + maxBatchSize), this.#markUnbatchable).start(
          this.#pools,
        )
    }
  }

  #isUnbatchable(key: string): boolean {
    const until = this.#unbatchable.get(key)
    return until !== undefined && this.#clock.monotonic() < until
  }

  readonly #markUnbatchable = (key: string): void => {
    this.#unbatchable.delete(key)
    this.#unbatchable.set(key, this.#clock.monotonic() + unbatchableLimits.ms)
    evictOldest(this.#unbatchable, unbatchableLimits.entries)
  }
}

/** Returns undefined for a request that is too large, whose body is still arriving, or whose client has left. */
function toBatchEntry({ target, request, response, options, settle }: QueuedRequest): BatchEntry | undefined {
  const { method = 'GET' } = request
  const { body = emptyBuffer, requestHeaders = [] } = options
  const isComplete =
    request.headers['transfer-encoding'] === undefined && declaredContentLength(request) === body.length
  if (!isComplete || body.length > (method === 'GET' ? 0 : maxLength) || response.destroyed) return undefined
  const headers = batchedHeaders(request, requestHeaders)
  const length = headers.reduce((sum, text) => sum + text.length, target.length)
  return length > maxLength ? undefined : { target, response, options, settle, method, headers, body }
}

const emptyBuffer = Buffer.alloc(0)

/** One batch in flight. A write is sent again only if the other agent reports that it has not run it. */
class InFlightBatch implements ResponseListener {
  readonly #kind: keyof typeof batchPaths
  readonly #address: string
  /** Indexed by position in the request; undefined once settled. */
  readonly #entries: (BatchEntry | undefined)[]
  readonly #parts = new PartReader((position, response) => {
    this.#onResponse(position, response)
  })
  readonly #onUnbatchable: (targetOrAddress: string) => void
  #status = 0
  #isRedirected = false
  #openClients: number
  #request: InFlightRequest | undefined

  constructor(
    kind: keyof typeof batchPaths,
    address: string,
    entries: readonly BatchEntry[],
    onUnbatchable: (targetOrAddress: string) => void,
  ) {
    this.#kind = kind
    this.#address = address
    this.#entries = [...entries]
    this.#openClients = entries.length
    this.#onUnbatchable = onUnbatchable
  }

  start(pools: Pools): void {
    const entries = this.#entries.filter(entry => entry !== undefined)
    for (const { response } of entries)
      response.once('close', () => {
        this.#openClients--
        if (this.#openClients === 0) this.#abandon()
      })
    const request = {
      lane: 'long',
      method: 'POST',
      path: batchPaths[this.#kind],
      headers: [headers.protocol, protocolRange],
      body: encodeBatch(entries),
      isRepeatable: this.#kind === 'reads',
      deferMs: entries.every(({ options }) => options.mayDefer === true) ? pools.timings.deferMs : 0,
    } as const
    this.#request = pools.send(this.#address, request, this)
  }

  head(status: number, rawHeaders: readonly string[]): void {
    this.#status = status
    this.#isRedirected = rawHeaders.some((name, i) => i % 2 === 0 && name.toLowerCase() === headers.elsewhere)
  }

  data(chunk: Buffer): void {
    if (this.#status === 200) this.#parts.read(chunk)
  }

  end(): void {
    if (this.#isRedirected) this.#settleRest(() => 'unreachable')
    else if (this.#status === 200) this.#settleRest(entry => this.#handleUnknownOutcome(entry, 'unbatched'))
    else {
      // The agent has run none of it. An earlier release has no batches of writes.
      this.#onUnbatchable(this.#address)
      this.#settleRest(() => 'unbatched')
    }
  }

  failed(_error: Error, mayHaveBeenSent: boolean): void {
    this.#settleRest(entry => (mayHaveBeenSent ? this.#handleUnknownOutcome(entry, 'unreachable') : 'unreachable'))
  }

  /** Handles a request that may have run: a read is repeated, and the client of a write gets an error. */
  #handleUnknownOutcome({ response }: BatchEntry, retry: BatchOutcome): BatchOutcome {
    if (this.#kind === 'reads') return retry
    respondConnectionLost(response, this.#address)
    return 'done'
  }

  /** @param response undefined if the other agent requires the request to be resent separately */
  #onResponse(position: number, response: CompleteResponse | undefined): void {
    const entry = this.#entries[position]
    if (entry === undefined)
      throw new MusterError('CLUSTER_MESSAGE', 'the batch response has an entry that matches no request')
    this.#entries[position] = undefined
    const outcome =
      response === undefined
        ? 'unbatched'
        : write(entry, response)
          ? 'done'
          : this.#handleUnknownOutcome(entry, 'unbatched')
    if (outcome === 'unbatched') this.#onUnbatchable(entry.target)
    entry.settle(outcome)
  }

  /** Called once all clients have finished or disconnected. */
  #abandon(): void {
    if (this.#entries.every(entry => entry === undefined)) return
    this.#settleRest(() => 'done')
    this.#request?.cancel()
  }

  #settleRest(outcomeOf: (entry: BatchEntry) => BatchOutcome): void {
    for (const entry of this.#entries.splice(0)) entry?.settle(outcomeOf(entry))
  }
}

/**
 * Writes a response to its client. Returns false without writing if it is not valid HTTP, since the client would hang
 * or mistake the excess for its next response.
 */
function write(
  { response, options }: BatchEntry,
  { status, headers: responseHeaders, bytes }: CompleteResponse,
): boolean {
  if (response.destroyed) return true
  const length = responseHeaders.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-length')
  if (status < 200 || (length >= 0 && responseHeaders[length + 1] !== String(bytes.length))) return false
  try {
    response.writeHead(status, [...(options.responseHeaders ?? []), ...responseHeaders])
  } catch {
    return false
  }
  endInOneWrite(response, bytes)
  return true
}
