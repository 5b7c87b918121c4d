import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { GatheredRead, RpcPort, WholeAnswer } from '../../rpc/index.js'
import type { HeaderList } from '../header-list.js'
import { acceptsGzip } from '../answer/prepared-body.js'
import type { KeptAnswer, ResponseCache } from '../reads/response-cache.js'
import { isTakenOn } from '../route.js'
import { writeWhole } from './send.js'
import { hintsAtBrowser } from '../rules/browsers.js'
import { tenancyHeaders } from '../rules/tenancy.js'
import { AnswerOrder } from './answer-order.js'
import type { UnreadAnswers } from '../answer/unread-answers.js'

interface FrontParts {
  readonly cache: ResponseCache
  /**
   * What an answer was kept by beside the request line: whose it is, as far as that matters. Undefined: that is not to
   * be said at a glance.
   */
  readonly reader: (headers: HeaderList, handedOn: boolean) => string | undefined
  /** Whether the kept answers may be used: not while closing, not without a leader. */
  readonly fastPath: () => boolean
  /** `port`: the cluster port that a request came to, from another agent that hands it on. */
  readonly slowPath: (request: IncomingMessage, response: ServerResponse, port: RpcPort | undefined) => void
  readonly isRefused: (socket: Socket) => boolean
  /** How many items of a kept answer's headers, at their beginning, are those that every answer carries. */
  readonly commonHeaders: () => number
  readonly unread: UnreadAnswers
}

/**
 * First to see a request. A GET whose answer is kept and still right is answered from here: one lookup, one comparison,
 * one write. All else goes on to the endpoints.
 */
export class Front {
  readonly #parts: FrontParts
  readonly #order = new AnswerOrder()
  /** Requests answered here and all requests, since the start. */
  fast = 0
  all = 0

  constructor(parts: FrontParts) {
    this.#parts = parts
  }

  readonly handle = (request: IncomingMessage, response: ServerResponse): void => {
    this.#take(request, response, undefined)
  }

  /**
   * A request that another agent has handed on. That one adds the headers which every answer carries, so they are left
   * out here.
   */
  readonly serve = (request: IncomingMessage, response: ServerResponse, port: RpcPort): void => {
    this.#take(request, response, port)
  }

  /** The kept answer to a read that another agent has handed on with others, without those headers as well. */
  kept({ target, headers }: GatheredRead, port: RpcPort): WholeAnswer | undefined {
    this.all++
    const found = this.#kept(target, headers, port)
    if (found !== undefined) this.fast++
    return found
  }

  #take(request: IncomingMessage, response: ServerResponse, port: RpcPort | undefined): void {
    this.all++
    if (this.#parts.isRefused(request.socket)) return
    this.#order.take(request.socket, response, () => {
      if (request.method === 'GET' && this.#answerKept(request, response, port)) this.fast++
      else this.#parts.slowPath(request, response, port)
    })
  }

  #answerKept(request: IncomingMessage, response: ServerResponse, port: RpcPort | undefined): boolean {
    const found = this.#kept(request.url ?? '', request.rawHeaders, port)
    if (found === undefined) return false
    // Without room for the answer, let the ordinary path refuse it.
    if (!this.#parts.unread.admit(response, found.body, found.body.built.bytes.length)) return false
    writeWhole(response, found.status, found.headers, found.bytes)
    return true
  }

  #kept(target: string, sent: HeaderList, port: RpcPort | undefined): Found | undefined {
    const reader = this.#parts.reader(sent, port !== undefined)
    if (reader === undefined) return undefined
    const kept = this.#parts.cache.answer(reader + target)
    if (kept === undefined || !this.#parts.fastPath()) return undefined
    if (port !== undefined && !isTakenOn(kept.reach, port)) return undefined
    const leftOut = port === undefined ? 0 : this.#parts.commonHeaders()
    const { gzip, special } = relevantHeaders(sent)
    if (special) return undefined
    const { body } = kept
    const small = !gzip || kept.gzip === 'small'
    const headers = small ? kept.plain : kept.gzip
    const bytes = small ? body.built.bytes : body.gzipped
    if (headers === undefined || bytes === undefined) return undefined
    return { status: body.built.status, headers: without(headers, leftOut), bytes, body }
  }
}

/** An answer that is kept, and what it is an answer of. */
interface Found extends WholeAnswer, Pick<KeptAnswer, 'body'> {}

/** Headers but for the first `count` items. */
const without = (headers: HeaderList, count: number): HeaderList => (count === 0 ? headers : headers.slice(count))

/**
 * Whether the client takes gzip, and whether it sends a header that needs a closer look. Read from the raw list:
 * parsing all would cost more than the rest.
 */
function relevantHeaders(raw: HeaderList): { readonly gzip: boolean; readonly special: boolean } {
  let gzip = false
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i] ?? ''
    if (name.length === 15 && name.toLowerCase() === 'accept-encoding') gzip = acceptsGzip(raw[i + 1])
    else if (name.length === 13 && name.toLowerCase() === 'cache-control') return { gzip, special: true }
    else if (hintsAtBrowser(name, raw[i + 1])) return { gzip, special: true }
    else if (name.length === 18 && tenancyHeaders.has(name.toLowerCase())) return { gzip, special: true }
  }
  return { gzip, special: false }
}
