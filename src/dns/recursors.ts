import { randomInt } from 'node:crypto'
import packet, { type Answer } from 'dns-packet'
import { isIP } from 'node:net'
import { errorMessage } from '../lib/errors.js'
import type { Clock } from '../lib/async/clock.js'
import { shuffled } from '../lib/data/shuffled.js'
import type { Settings } from '../config/index.js'
import type { Logger } from '../lib/telemetry/index.js'
import { parseAddress } from '../lib/net/address-bytes.js'
import { clientSubnetOption, headerFlag, headerSize, rcode } from './wire/protocol.js'
import type { DnsQuery } from './wire/query.js'
import type { DnsRecord } from './records/records.js'
import type { ExternalName } from './lookup-context.js'
import { udpSizeOf } from './wire/truncate.js'
import { exchange } from '../lib/net/dns-exchange.js'
import type { HostPort } from '../lib/net/host-port.js'
import { lookupFirst } from '../lib/net/host-resolver.js'

/** Milliseconds until the host name of a recursor is resolved again. */
const refreshMs = { resolved: 60_000, failed: 1000 }

/** Resolves the host name of one recursor. The last good address stays in use while a lookup runs or fails. */
class RecursorAddress {
  readonly text: string
  readonly #host: string
  readonly #port: number
  readonly #clock: Clock
  #known: HostPort | undefined
  #lookup: Promise<HostPort | string> | undefined
  #due = 0

  /** @param text `host:port` */
  constructor(text: string, clock: Clock) {
    const at = text.lastIndexOf(':')
    this.text = text
    this.#host = text.slice(0, at).replace(/^\[|\]$/g, '')
    this.#port = Number(text.slice(at + 1))
    this.#clock = clock
    if (isIP(this.#host) === 0) return
    this.#known = this.#at(this.#host)
    this.#due = Infinity
  }

  /** The address, or why there is none. Callers share one lookup, which may itself arrive at this agent. */
  get(): HostPort | Promise<HostPort | string> {
    if (this.#lookup === undefined || this.#clock.monotonic() >= this.#due) {
      if (this.#known !== undefined && this.#due === Infinity) return this.#known
      this.#lookup = this.#resolve()
    }
    return this.#known ?? this.#lookup
  }

  #resolve(): Promise<HostPort | string> {
    this.#due = Infinity
    return new Promise(resolve => {
      lookupFirst(this.#host, {}, (error, address) => {
        this.#due = this.#clock.monotonic() + (error === null ? refreshMs.resolved : refreshMs.failed)
        if (error === null) this.#known = this.#at(address)
        resolve(error === null ? this.#at(address) : `cannot resolve ${this.#host}: ${error.message}`)
      })
    })
  }

  #at(host: string): HostPort {
    return { host, port: this.#port }
  }
}

/** Maximum concurrent recursor queries. Further ones fail immediately instead of piling up sockets. */
const maxInFlight = 512
/** Minimum interval in ms between warnings about the same recursor. */
const reportIntervalMs = 10_000
/** EDNS payload size of muster's own recursor queries. It avoids fragmentation on common network paths. */
const upstreamUdpSize = 1232

/** Upstream servers that resolve names outside the zone. */
export class Recursors {
  readonly #deps: { log: Logger; clock: Clock; random: () => number }
  #upstreams: readonly RecursorAddress[] = []
  #timeout = 0
  #random = false
  #inFlight = 0
  readonly #reported = new Map<string, number>()

  constructor(deps: { log: Logger; clock: Clock; random: () => number }) {
    this.#deps = deps
  }

  update(settings: Settings): void {
    this.#upstreams = settings.recursors.map(text => new RecursorAddress(text, this.#deps.clock))
    this.#timeout = settings.dns.recursorTimeout
    this.#random = settings.dns.recursorStrategy === 'random'
    this.#reported.clear()
  }

  /**
   * Forwards a client's query and returns the first NOERROR or NXDOMAIN answer, with the client's ID. A UDP answer
   * larger than the client or `udpAnswerSize` allows is returned without records and with TC set. Returns undefined if
   * no recursor gave such an answer.
   */
  async forward(query: DnsQuery, transport: 'udp' | 'tcp', udpAnswerSize: number): Promise<Buffer | undefined> {
    const size = udpSizeOf(query, udpAnswerSize)
    const answer = await this.#query(upstreamQuery(query, size), query.question, transport)
    if (answer === undefined) return undefined
    const reply = transport === 'udp' && answer.length > size ? withoutRecords(answer, query) : Buffer.from(answer)
    reply.writeUInt16BE(query.id, 0)
    reply.writeUInt16BE(reply.readUInt16BE(2) | headerFlag.recursionAvailable, 2)
    return reply
  }

  /** Resolves a name to its address records and the CNAMEs that lead to them. Empty if no recursor knows the name. */
  async resolveAddresses(name: ExternalName, transport: 'udp' | 'tcp'): Promise<readonly DnsRecord[]> {
    const request = packet.encode({
      type: 'query',
      id: 0,
      flags: packet.RECURSION_DESIRED,
      questions: [{ name: name.name, type: name.type }],
      additionals: [
        {
          type: 'OPT',
          name: '.',
          udpPayloadSize: upstreamUdpSize,
          extendedRcode: 0,
          ednsVersion: 0,
          flags: 0,
          flag_do: false,
          options: [],
        },
      ],
    })
    // Only the question lies between the header and the OPT record.
    const question = request.subarray(headerSize, request.length - 11)
    const answer = await this.#query(request, question, transport)
    if (answer === undefined) return []
    try {
      return (packet.decode(answer).answers ?? []).flatMap(recordOf)
    } catch (error) {
      this.#deps.log.debug('a recursor sent a malformed response', {
        name: name.name,
        reason: errorMessage(error),
      })
      return []
    }
  }

  async #query(request: Buffer, question: Buffer, transport: 'udp' | 'tcp'): Promise<Buffer | undefined> {
    if (this.#inFlight >= maxInFlight) return undefined
    this.#inFlight++
    try {
      for (const recursor of this.#random ? shuffled(this.#upstreams, this.#deps.random) : this.#upstreams) {
        const upstream = await recursor.get()
        const id = randomInt(0x10000)
        request.writeUInt16BE(id, 0)
        const isReply = (reply: Buffer): boolean => isReplyTo(reply, id, question)
        const outcome =
          typeof upstream === 'string'
            ? upstream
            : await exchange(transport, { server: upstream, request, isReply, timeoutMs: this.#timeout })
        if (typeof outcome === 'string') {
          this.#report(recursor, outcome)
          continue
        }
        const code = (outcome[3] ?? 0) & 15
        if (code === rcode.NOERROR || code === rcode.NXDOMAIN) return outcome
        this.#report(recursor, `answered with rcode ${code}`)
      }
      return undefined
    } finally {
      this.#inFlight--
    }
  }

  #report(upstream: RecursorAddress, reason: string): void {
    const now = this.#deps.clock.monotonic()
    if (now - (this.#reported.get(upstream.text) ?? Number.NEGATIVE_INFINITY) < reportIntervalMs) return
    this.#reported.set(upstream.text, now)
    this.#deps.log.warn('recursor failed', { recursor: upstream.text, reason })
  }
}

/**
 * Builds the query to forward, advertising `size` as the payload size. The client subnet is passed on; other EDNS
 * options are hop-by-hop.
 */
function upstreamQuery(query: DnsQuery, size: number): Buffer {
  const header = Buffer.alloc(headerSize)
  header.writeUInt16BE(query.flags & (headerFlag.recursionDesired | headerFlag.checkingDisabled), 2)
  header.writeUInt16BE(1, 4)
  const { edns } = query
  if (edns === undefined) return Buffer.concat([header, query.question])
  header.writeUInt16BE(1, 10)
  const subnetSize = edns.subnet === undefined ? 0 : 4 + edns.subnet.length
  const opt = optRecord(size, edns.dnssecOk, subnetSize)
  const option =
    edns.subnet === undefined
      ? []
      : [Buffer.from([0, clientSubnetOption, edns.subnet.length >> 8, edns.subnet.length & 0xff]), edns.subnet]
  return Buffer.concat([header, query.question, opt, ...option])
}

/** An OPT record up to its options, which take `length` bytes. */
const optRecord = (udpSize: number, dnssecOk: boolean, length: number): Buffer =>
  Buffer.from([0, 0, 41, udpSize >> 8, udpSize & 0xff, 0, 0, dnssecOk ? 0x80 : 0, 0, length >> 8, length & 0xff])

/** Strips an oversized answer to its header and question, and sets TC. */
function withoutRecords(answer: Buffer, query: DnsQuery): Buffer {
  const { edns } = query
  const opt = edns === undefined ? [] : [optRecord(edns.udpSize, edns.dnssecOk, 0)]
  const reply = Buffer.concat([answer.subarray(0, headerSize + query.question.length), ...opt])
  reply.writeUInt16BE(reply.readUInt16BE(2) | headerFlag.truncated, 2)
  reply.fill(0, 6, headerSize)
  reply.writeUInt16BE(opt.length, 10)
  return reply
}

/** Whether a packet answers this exact query. A different question or ID means a forged or late reply. */
function isReplyTo(reply: Buffer, id: number, question: Buffer): boolean {
  return (
    reply.length >= headerSize + question.length
    && reply.readUInt16BE(0) === id
    && ((reply[2] ?? 0) & 0x80) !== 0
    && reply.readUInt16BE(4) === 1
    && sameQuestion(reply.subarray(headerSize, headerSize + question.length), question)
  )
}

/**
 * Compares names case-insensitively, since a recursor may change the case. Lowercasing does not affect the length
 * bytes.
 */
const sameQuestion = (a: Buffer, b: Buffer): boolean =>
  a.equals(b)
  || (a.toString('latin1', 0, a.length - 4).toLowerCase() === b.toString('latin1', 0, b.length - 4).toLowerCase()
    && a.subarray(-4).equals(b.subarray(-4)))

function recordOf(answer: Answer): DnsRecord[] {
  if (answer.type === 'CNAME') return [{ type: 'CNAME', name: answer.name, ttl: answer.ttl ?? 0, target: answer.data }]
  if (answer.type !== 'A' && answer.type !== 'AAAA') return []
  const address = parseAddress(answer.data)
  return address === undefined
    ? []
    : [{ type: address.length === 4 ? 'A' : 'AAAA', name: answer.name, ttl: answer.ttl ?? 0, address }]
}
