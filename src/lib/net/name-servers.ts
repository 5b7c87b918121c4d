// Sends one DNS question to the name servers of resolv.conf.
import packet, { type Answer, type DecodedPacket } from 'dns-packet'
import { timerDelay } from '../async/clock.js'
import { LightSignal, type AbortSignalLike } from '../async/light-signal.js'
import { withDeadline } from '../async/with-deadline.js'
import { unlessThrows } from '../errors.js'
import { exchange } from './dns-exchange.js'
import { hostPort, type HostPort } from './host-port.js'
import type { ResolvConf } from './resolver-files.js'

export interface Question {
  readonly name: string
  readonly type: 'A' | 'AAAA' | 'SRV'
}

/** The records of the question's type, which are none if the name does not exist; or why there is no answer. */
export type QueryOutcome = readonly Answer[] | string

export interface QueryLimits {
  readonly signal: AbortSignalLike
  /** From this time of `performance.now()` on, records do not wait for earlier servers. May be Infinity. */
  readonly urgentAt: number
}

/**
 * How long a request has before the next one is also sent, in milliseconds: without EDNS, to another server, to another
 * server after a silent one, and in the next attempt. The system waits for the whole timeout, which is longer than most
 * checks have.
 */
const headStartMs = { edns: 200, server: 400, silentServer: 100, attempt: 2000 }
/** Avoids fragmentation on common network paths. */
const udpPayloadSize = 1232
const rcode = { noError: 0, formatError: 1, nameError: 3 }
const rcodeNames = ['NOERROR', 'FORMERR', 'SERVFAIL', 'NXDOMAIN', 'NOTIMP', 'REFUSED']

export class NameServers {
  readonly conf: ResolvConf
  readonly #servers: readonly NameServer[]
  #queries = 0

  constructor(conf: ResolvConf) {
    this.conf = conf
    this.#servers = conf.servers.map(address => new NameServer(address, conf.options.has('use-vc') ? 'tcp' : 'udp'))
  }

  /** Returns the servers in the order for the next name. */
  nextOrder(): readonly NameServer[] {
    const first = this.conf.options.has('rotate') ? this.#queries++ % this.#servers.length : 0
    return [...this.#servers.slice(first), ...this.#servers.slice(0, first)]
  }

  /**
   * Tries each server in each attempt. As with the system's resolver, a server's answer counts only once the earlier
   * servers have failed, because a slow internal server may have other addresses for a name than a public one.
   */
  async query(
    question: Question,
    { signal, urgentAt }: QueryLimits,
    servers = this.nextOrder(),
  ): Promise<QueryOutcome> {
    const { attempts, timeoutMs } = this.conf
    let untried = Array.from({ length: attempts }, (_, attempt) => servers.map(server => ({ server, attempt }))).flat()
    const awaited = new Set(servers)
    const settled = new LightSignal()
    /** The answer of the earliest server that has given one. */
    let best: { readonly earlier: readonly NameServer[]; readonly outcome: QueryOutcome } | undefined
    let pending = 0
    let timer: NodeJS.Timeout | undefined
    let urgentTimer: NodeJS.Timeout | undefined
    const deadlineMs = timeoutMs * attempts * servers.length
    const result = await withDeadline<{ outcome: QueryOutcome }>(signal, deadlineMs, done => {
      const receive = (server: NameServer, outcome: QueryOutcome): void => {
        pending--
        awaited.delete(server)
        const isFailure = typeof outcome === 'string'
        if (!isFailure && (best?.earlier ?? servers).includes(server)) {
          best = { earlier: servers.slice(0, servers.indexOf(server)), outcome }
          untried = untried.filter(one => best?.earlier.includes(one.server))
          clearTimeout(urgentTimer)
          // "No such name" is not worth having early, since an earlier server may still know the name.
          if (outcome.length > 0 && urgentAt < Infinity)
            urgentTimer = setTimeout(useBest, timerDelay(urgentAt - performance.now()))
        }
        if (best?.earlier.every(one => one.isSilent || !awaited.has(one)) === true) useBest()
        else if (pending === 0 && untried.length === 0) done({ outcome })
        else if (pending === 0 || (isFailure && untried[0]?.server !== servers[0])) sendNext()
      }
      const useBest = (): void => {
        if (best !== undefined) done(best)
      }
      const sendNext = (): void => {
        clearTimeout(timer)
        const next = untried.shift()
        if (next === undefined || settled.aborted) return
        const { server, attempt } = next
        pending++
        void server.query(question, timeoutMs * (attempt + 1), settled).then(outcome => {
          receive(server, outcome)
        })
        const isLast = untried[0]?.attempt !== attempt
        const delay = isLast ? headStartMs.attempt : server.isSilent ? headStartMs.silentServer : headStartMs.server
        timer = setTimeout(sendNext, Math.min(delay, timeoutMs))
      }
      sendNext()
      return () => {
        clearTimeout(timer)
        clearTimeout(urgentTimer)
        settled.abort()
      }
    })
    return typeof result === 'string' ? `no answer within ${deadlineMs / 1000} s` : result.outcome
  }
}

class NameServer {
  /** A request has timed out, and the server has answered nothing since that was sent. */
  isSilent = false
  readonly #address: HostPort
  readonly #transport: 'udp' | 'tcp'
  #replies = 0
  #hasProbe = false
  #dropsEdns = false

  constructor(address: HostPort, transport: 'udp' | 'tcp') {
    this.#address = address
    this.#transport = transport
  }

  /** One request at a time is a probe: it ignores `signal`, to find out whether the server is slow or silent. */
  async query(question: Question, timeoutMs: number, signal: AbortSignalLike): Promise<QueryOutcome> {
    const isProbe = !this.#hasProbe
    const replies = this.#replies
    const started = performance.now()
    this.#hasProbe = true
    const reply = await this.#request(question, timeoutMs, isProbe ? undefined : signal)
    if (isProbe) this.#hasProbe = false
    if (isProbe && this.#replies === replies && performance.now() - started > headStartMs.server) this.isSilent = true
    const outcome = typeof reply === 'string' ? reply : outcomeOf(reply, question)
    return typeof outcome === 'string' ? `${hostPort(this.#address.host, this.#address.port)}: ${outcome}` : outcome
  }

  /** Some servers reject a request with EDNS, and some servers and firewalls drop it. */
  async #request(question: Question, timeoutMs: number, signal?: AbortSignalLike): Promise<DecodedPacket | string> {
    if (this.#dropsEdns) return this.#send(question, false, timeoutMs, signal)
    const ended = new LightSignal()
    const end = (): void => {
      ended.abort()
    }
    signal?.addEventListener('abort', end)
    let timer: NodeJS.Timeout | undefined
    const isLate = new Promise<undefined>(resolve => (timer = setTimeout(resolve, headStartMs.edns, undefined).unref()))
    const withEdns = this.#send(question, true, timeoutMs, ended)
    let reply = await Promise.race([withEdns, isLate])
    if (reply === undefined || isFormatError(reply)) {
      const plain = this.#send(question, false, timeoutMs, ended).then(one => {
        this.#dropsEdns ||= typeof one !== 'string' && !isFormatError(one)
        return one
      })
      reply = await Promise.race([plain, withEdns.then(one => (isFormatError(one) ? plain : one))])
    }
    clearTimeout(timer)
    signal?.removeEventListener('abort', end)
    end()
    return reply
  }

  async #send(
    question: Question,
    usesEdns: boolean,
    timeoutMs: number,
    signal: AbortSignalLike | undefined,
  ): Promise<DecodedPacket | string> {
    const id = process.getBuiltinModule('node:crypto').randomInt(0x10000)
    const additionals = usesEdns ? [{ type: 'OPT', name: '.', udpPayloadSize } as Answer] : []
    const request = packet.encode({ id, flags: packet.RECURSION_DESIRED, questions: [question], additionals })
    const isReply = (bytes: Buffer): boolean => {
      const isReplyToId = bytes.length >= headerBytes && bytes.readUInt16BE(0) === id && (bytes[2] ?? 0) >= 0x80
      if (!isReplyToId || !repeatsQuestion(bytes, question)) return false
      this.#replies++
      this.isSilent = false
      return true
    }
    try {
      const reply = await exchange(this.#transport, { server: this.#address, request, isReply, timeoutMs, signal })
      return typeof reply === 'string' ? reply : packet.decode(reply)
    } catch {
      return 'the answer is malformed'
    }
  }
}

const headerBytes = 12

/** Decodes only the question, because a truncated message may end within a record. An error need not repeat it. */
function repeatsQuestion(bytes: Buffer, { name, type }: Question): boolean {
  if (bytes.readUInt16BE(4) === 0) return ![rcode.noError, rcode.nameError].includes((bytes[3] ?? 0) & 15)
  const [repeated] = unlessThrows(() => packet.decode(Buffer.from(bytes).fill(0, 6, headerBytes)))?.questions ?? []
  return repeated?.type === type && repeated.name.toLowerCase() === name.toLowerCase()
}

const rcodeOf = ({ flags = 0 }: DecodedPacket): number => flags & 15

const isFormatError = (reply: DecodedPacket | string): boolean =>
  typeof reply !== 'string' && rcodeOf(reply) === rcode.formatError

function outcomeOf(reply: DecodedPacket, { type }: Question): QueryOutcome {
  const { answers = [] } = reply
  const code = rcodeOf(reply)
  if (code === rcode.nameError) return []
  if (code !== rcode.noError) return rcodeNames[code] ?? `rcode ${code}`
  // A server follows aliases itself, so the records may have another name.
  const records = answers.filter(answer => answer.type === type)
  if (records.length === 0 && reply.flag_tc) return 'the answer is truncated'
  return answers.length === 0 && !reply.flag_aa && !reply.flag_ra ? 'recursion is not available' : records
}
