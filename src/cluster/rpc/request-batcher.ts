import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Clock } from '../../lib/async/clock.js'
import { declaredContentLength } from '../../lib/http/buffered-body.js'
import { endInOneWrite } from '../../lib/http/end-in-one-write.js'
import { MusterError } from '../../lib/errors.js'
import { keepNewest } from '../../lib/data/keep-newest.js'
import { batchedHeaders } from './forwarded-headers.js'
import { encodeBatch, maxBatchSize, PartReader } from './batch-format.js'
import type { Pools } from './pools.js'
import type { Exchange, InFlightRequest } from './request-handler.js'
import { batchPaths, headers, protocolRange } from './protocol.js'
import { respondConnectionLost } from './proxy.js'
import type { BatchedRequest, ProxyOptions, CompleteResponse } from './types.js'

/** Maximum length of a request's target and headers, and of its body. Longer requests are sent separately. */
const maxLength = 4096
/** How many unbatchable targets and agents to remember, and for how many milliseconds. */
const unbatchableLimits = { entries: 1024, ms: 10_000 }

/** `unreachable`: it is safe to try another agent. `unbatched`: the request must be forwarded separately. */
type Outcome = 'answered' | 'unreachable' | 'alone'

interface Queued {
  readonly target: string
  readonly request: IncomingMessage
  readonly response: ServerResponse
  readonly options: ProxyOptions
  readonly settle: (outcome: Outcome) => void
}

type Member = Omit<Queued, 'request'> & BatchedRequest

/**
 * Forwards all reads, or all writes, of one event loop turn in a single request per agent. Under load this takes a
 * fraction of the work, and even less with encryption, since the cost depends on the number of socket reads and writes
 * rather than on bytes.
 */
export class RequestBatcher {
  readonly #pools: Pools
  readonly #clock: Clock
  readonly #kind: keyof typeof batchPaths
  readonly #waiting = new Map<string, Queued[]>()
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
    alone: () => Promise<boolean>,
  ): Promise<boolean> {
    const { target = request.url ?? '/' } = options
    if (this.#isUnbatchable(target) || this.#isUnbatchable(address)) return await alone()
    const outcome = await new Promise<Outcome>(settle => {
      this.#enqueue(address, { target, request, response, options, settle })
    })
    return outcome === 'alone' ? await alone() : outcome === 'answered'
  }

  #enqueue(address: string, one: Queued): void {
    const waiting = this.#waiting.get(address)
    if (waiting !== undefined) waiting.push(one)
    else if (this.#waiting.set(address, [one]).size === 1) setImmediate(this.#sendAll)
  }

  readonly #sendAll = (): void => {
    const all = [...this.#waiting]
    this.#waiting.clear()
    for (const [address, waiting] of all) {
      const members: Member[] = []
      for (const one of waiting) {
        // A batch of one costs more than a plain request.
        const member = waiting.length === 1 ? undefined : memberOf(one)
        if (member === undefined) one.settle('alone')
        else members.push(member)
      }
      for (let from = 0; from < members.length; from += maxBatchSize)
        void new Batch(this.#kind, address, members.slice(from, from + maxBatchSize), this.#remember).begin(this.#pools)
    }
  }

  #isUnbatchable(key: string): boolean {
    const until = this.#unbatchable.get(key)
    return until !== undefined && this.#clock.monotonic() < until
  }

  readonly #remember = (key: string): void => {
    this.#unbatchable.delete(key)
    this.#unbatchable.set(key, this.#clock.monotonic() + unbatchableLimits.ms)
    keepNewest(this.#unbatchable, unbatchableLimits.entries)
  }
}

/** Returns undefined for a request that is too large, whose body is still arriving, or whose client has left. */
function memberOf({ target, request, response, options, settle }: Queued): Member | undefined {
  const { method = 'GET' } = request
  const { body = nothing, requestHeaders = [] } = options
  const isComplete =
    request.headers['transfer-encoding'] === undefined && declaredContentLength(request) === body.length
  if (!isComplete || body.length > (method === 'GET' ? 0 : maxLength) || response.destroyed) return undefined
  const headers = batchedHeaders(request, requestHeaders)
  const length = headers.reduce((sum, text) => sum + text.length, target.length)
  return length > maxLength ? undefined : { target, response, options, settle, method, headers, body }
}

const nothing = Buffer.alloc(0)

/** One batch in flight. A write is sent again only if the other agent reports that it has not run it. */
class Batch implements Exchange {
  readonly #kind: keyof typeof batchPaths
  readonly #address: string
  /** Indexed by position in the request; undefined once settled. */
  readonly #members: (Member | undefined)[]
  readonly #parts = new PartReader((at, response) => {
    this.#onResponse(at, response)
  })
  readonly #onUnbatchable: (targetOrAddress: string) => void
  #status = 0
  #isRefused = false
  #openClients: number
  #request: InFlightRequest | undefined

  constructor(
    kind: keyof typeof batchPaths,
    address: string,
    members: readonly Member[],
    onUnbatchable: (targetOrAddress: string) => void,
  ) {
    this.#kind = kind
    this.#address = address
    this.#members = [...members]
    this.#openClients = members.length
    this.#onUnbatchable = onUnbatchable
  }

  async begin(pools: Pools): Promise<void> {
    const members = this.#members.filter(member => member !== undefined)
    for (const { response } of members)
      response.once('close', () => {
        this.#openClients--
        if (this.#openClients === 0) this.#abandon()
      })
    const request = {
      method: 'POST',
      path: batchPaths[this.#kind],
      headers: [headers.protocol, protocolRange],
      body: encodeBatch(members),
    }
    this.#request = await pools.send(this.#address, 'long', request, this)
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
    if (this.#isRefused) this.#settleRest(() => 'unreachable')
    else if (this.#status === 200) this.#settleRest(member => this.#unknown(member, 'alone'))
    else {
      // The agent has run none of it. An earlier release has no batches of writes.
      this.#onUnbatchable(this.#address)
      this.#settleRest(() => 'alone')
    }
  }

  failed(_error: Error, sent: boolean): void {
    this.#settleRest(member => (sent ? this.#unknown(member, 'unreachable') : 'unreachable'))
  }

  /** Handles a request that may have run: a read is repeated, and the client of a write gets an error. */
  #unknown({ response }: Member, retry: Outcome): Outcome {
    if (this.#kind === 'reads') return retry
    respondConnectionLost(response, this.#address)
    return 'answered'
  }

  #onResponse(at: number, response: CompleteResponse | undefined): void {
    const member = this.#members[at]
    if (member === undefined)
      throw new MusterError('CLUSTER_MESSAGE', 'the batch response has an entry that matches no request')
    this.#members[at] = undefined
    const outcome =
      response === undefined ? 'alone' : write(member, response) ? 'answered' : this.#unknown(member, 'alone')
    if (outcome === 'alone') this.#onUnbatchable(member.target)
    member.settle(outcome)
  }

  /** Called once all clients have finished or disconnected. */
  #abandon(): void {
    if (this.#members.every(member => member === undefined)) return
    this.#settleRest(() => 'answered')
    this.#request?.cut()
  }

  #settleRest(outcomeOf: (member: Member) => Outcome): void {
    for (const member of this.#members.splice(0)) member?.settle(outcomeOf(member))
  }
}

/**
 * Writes a response to its client. Returns false without writing if it is not valid HTTP, since the client would hang
 * or mistake the excess for its next response.
 */
function write({ response, options }: Member, { status, headers: own, bytes }: CompleteResponse): boolean {
  if (response.destroyed) return true
  const length = own.findIndex((name, i) => i % 2 === 0 && name.toLowerCase() === 'content-length')
  if (status < 200 || (length >= 0 && own[length + 1] !== String(bytes.length))) return false
  try {
    response.writeHead(status, [...(options.responseHeaders ?? []), ...own])
  } catch {
    return false
  }
  endInOneWrite(response, bytes)
  return true
}
