import dgram from 'node:dgram'
import type { HostPort } from '../net/host-port.js'
import { lookupFirst } from '../net/host-resolver.js'
import type { Aggregate } from './metric-intervals.js'

export interface GaugeValue {
  readonly name: string
  readonly value: number
  readonly labels: Readonly<Record<string, string>>
}

/** The metrics of one interval. Names do not include the hostname. */
export interface IntervalMetrics {
  readonly prefix: string
  readonly gauges: readonly GaugeValue[]
  readonly counters: Readonly<Record<string, Aggregate>>
  /** In seconds. */
  readonly samples: Readonly<Record<string, Aggregate>>
}

export interface StatsdTarget extends HostPort {
  /** `dogstatsd` sends labels as tags; `statsd` appends them to the name. */
  readonly dialect: 'statsd' | 'dogstatsd'
  /** `name:value` tags added to every metric. */
  readonly tags: readonly string[]
  /** Inserted into gauge names in the `statsd` dialect; '' for none. */
  readonly hostname: string
}

/** Fits in one packet on a typical network. */
const maxPacketBytes = 1432

/** The protocol cannot quote, so its separators and line breaks become `_`. */
const escapeName = (text: string): string => text.replaceAll(/[:|@#,\p{Cc}]/gu, '_')

/** Only the first colon of a tag is a separator, so a value such as `service:web` stays as it is. */
const escapeTag = (tag: string): string => tag.replaceAll(/[|,\p{Cc}]/gu, '_')

/** Formats an interval. Timings are sent as one mean with a sample rate, in milliseconds, the protocol's only unit. */
function statsdLines(metrics: IntervalMetrics, { dialect, tags, hostname }: StatsdTarget): readonly string[] {
  const line = (name: string, value: string, labels: Readonly<Record<string, string>> = {}): string => {
    const pairs = Object.entries(labels)
    if (dialect === 'statsd') return `${escapeName([name, ...pairs.map(([, label]) => label)].join('.'))}:${value}`
    const all = [...pairs.map(([label, text]) => `${label}:${text}`), ...tags].map(escapeTag)
    return `${escapeName(name)}:${value}${all.length === 0 ? '' : `|#${all.join(',')}`}`
  }
  const ofHost = (name: string): string =>
    dialect === 'dogstatsd' || hostname === ''
      ? name
      : `${metrics.prefix}.${hostname.replaceAll('.', '_')}${name.slice(metrics.prefix.length)}`
  return [
    ...Object.entries(metrics.counters).map(([name, { Sum }]) => line(name, `${Sum}|c`)),
    ...metrics.gauges.flatMap(({ name, value, labels }) => [
      // A signed value means a delta, so reset the gauge to 0 before sending a negative value.
      ...(value < 0 ? [line(ofHost(name), '0|g', labels)] : []),
      line(ofHost(name), `${value}|g`, labels),
    ]),
    ...Object.entries(metrics.samples).map(([name, { Mean, Count }]) =>
      line(name.replace(/_seconds$/, ''), `${Mean * 1000}|ms${Count > 1 ? `|@${1 / Count}` : ''}`),
    ),
  ]
}

/** Sends each interval's metrics over UDP, without acknowledgment. */
export class StatsdSink {
  readonly #target: StatsdTarget
  readonly #onError: (error: Error) => void
  readonly #findAddress: typeof lookupFirst
  readonly #family: 4 | 6
  readonly #socket: dgram.Socket
  #isResolving = false
  #isClosed = false

  /**
   * @param onError called on send errors, such as an unknown host or an unreachable network
   * @param findAddress resolves the host
   */
  constructor(target: StatsdTarget, onError: (error: Error) => void, findAddress = lookupFirst) {
    this.#target = target
    this.#onError = onError
    this.#findAddress = findAddress
    this.#family = target.host.includes(':') ? 6 : 4
    this.#socket = dgram.createSocket(`udp${this.#family}`)
    this.#socket.unref()
    this.#socket.on('error', onError)
  }

  /**
   * Sends an interval, unless the previous DNS lookup is still pending. With an unresponsive name server, each lookup
   * blocks for seconds and delays all other lookups in this process.
   */
  send(metrics: IntervalMetrics): void {
    if (this.#isResolving) return
    this.#isResolving = true
    this.#findAddress(this.#target.host, { family: this.#family }, (error, address) => {
      this.#isResolving = false
      if (this.#isClosed) return
      if (error !== null) this.#onError(error)
      else for (const packet of packets(statsdLines(metrics, this.#target))) this.#sendPacket(packet, address)
    })
  }

  close(): void {
    this.#isClosed = true
    this.#socket.close()
  }

  #sendPacket(packet: string, address: string): void {
    this.#socket.send(packet, this.#target.port, address, error => {
      if (error !== null) this.#onError(error)
    })
  }
}

function packets(lines: readonly string[]): readonly string[] {
  const all: string[] = []
  let packet = ''
  for (const line of lines) {
    if (packet !== '' && packet.length + line.length >= maxPacketBytes) {
      all.push(packet)
      packet = ''
    }
    packet += packet === '' ? line : `\n${line}`
  }
  return packet === '' ? all : [...all, packet]
}
