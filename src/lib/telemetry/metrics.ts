import { collectDefaultMetrics, Counter as PromCounter, Gauge as PromGauge, Registry } from 'prom-client'
import type { Clock, Timer } from '../async/clock.js'
import { MusterError } from '../errors.js'
import { Histogram, secondsBounds } from './histogram.js'
import { SampleAggregator, intervalMilliseconds, counterAggregate, type Aggregate } from './metric-intervals.js'
import { runtimeGauges } from './runtime-metrics.js'
import type { GaugeValue, IntervalMetrics } from './statsd.js'
import type { Counter, Distribution, Gauge, RequestGauge, LabeledValues, Metrics } from './types.js'

export interface MetricsOptions {
  /** Prefix of all names: `consul` gives `consul.dns.queries` and `consul_dns_queries`. */
  readonly prefix: string
  /**
   * Inserted into gauge names in the JSON format, as Consul does without `telemetry.disable_hostname`. Never used in
   * Prometheus names.
   */
  readonly hostname?: string
  readonly clock: Clock
  /** Omits the process and runtime metrics. */
  readonly withoutProcess?: boolean
  /** Called with each interval's metrics when it ends. */
  readonly onInterval?: (aggregates: IntervalMetrics) => void
}

type Aggregates = Readonly<Record<string, Aggregate>>
interface Interval {
  readonly start: number
  readonly counters: Aggregates
  readonly samples: Aggregates
}

/** Creates the metrics registry. `close` stops its timer; values remain readable. */
export const createMetrics = (options: MetricsOptions): Metrics & { close(): void } => new MetricsRegistry(options)

/** Counting is a plain addition; all other work happens on a scrape or at the end of an interval. */
class CounterInstrument implements Counter {
  #value = 0
  atIntervalStart = 0
  read: (() => number) | undefined
  get value(): number {
    return this.read?.() ?? this.#value
  }
  add(by = 1): void {
    this.#value += by
  }
}

class GaugeInstrument implements Gauge {
  value = 0
  read: (() => number) | undefined
  set(value: number): void {
    this.value = value
  }
  now(): number {
    try {
      return this.read?.() ?? this.value
    } catch {
      // A timer calls this. Even reading the resident memory fails while the process is out of file descriptors.
      return Number.NaN
    }
  }
}

class LabeledGaugeInstrument {
  labelled: LabeledValues
  constructor(labelled: LabeledValues) {
    this.labelled = labelled
  }
}

class DistributionInstrument implements Distribution {
  current = new SampleAggregator()
  readonly help: string
  readonly histogram: Histogram
  constructor(help: string, untimedCount: () => number) {
    this.help = help
    this.histogram = new Histogram(secondsBounds, untimedCount)
  }
  observe(value: number): void {
    this.current.observe(value)
    this.histogram.observe(value)
  }
}

type Instrument = CounterInstrument | GaugeInstrument | LabeledGaugeInstrument | DistributionInstrument

class MetricsRegistry implements Metrics {
  readonly #options: MetricsOptions
  readonly #registry = new Registry()
  readonly #instruments = new Map<string, Instrument>()
  readonly #closers: (() => void)[] = []
  #timer: Timer | undefined
  #intervalStart: { readonly unix: number; readonly monotonic: number }
  #last: Interval | undefined

  constructor(options: MetricsOptions) {
    this.#options = options
    this.#intervalStart = timesOf(options.clock)
    if (options.withoutProcess !== true) {
      collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: 50 })
      this.#closers.push(runtimeGauges(this))
    }
    this.#tick()
  }

  counter(name: string, help: string, read?: () => number): Counter {
    const counter = this.#getOrCreate(name, CounterInstrument, () => {
      const counted = new CounterInstrument()
      new PromCounter({
        name: this.#promName(name),
        help,
        registers: [this.#registry],
        collect() {
          this.reset()
          this.inc(counted.value)
        },
      })
      return counted
    })
    if (read !== undefined) counter.read = read
    return counter
  }

  gauge(name: string, help: string, read?: () => number): Gauge {
    const gauge = this.#getOrCreate(name, GaugeInstrument, () => {
      const instrument = new GaugeInstrument()
      new PromGauge({
        name: this.#promName(name),
        help,
        registers: [this.#registry],
        collect() {
          const value = instrument.now()
          if (Number.isNaN(value)) this.remove()
          else this.set(value)
        },
      })
      return instrument
    })
    // A component that is recreated replaces its predecessor's callback.
    if (read !== undefined) gauge.read = read
    return gauge
  }

  gauges(name: string, help: string, labelled: LabeledValues): void {
    const gauges = this.#getOrCreate(name, LabeledGaugeInstrument, () => {
      const instrument = new LabeledGaugeInstrument(labelled)
      new PromGauge({
        name: this.#promName(name),
        help,
        labelNames: [labelled.label, ...(labelled.derived === undefined ? [] : [labelled.derived.label])],
        registers: [this.#registry],
        collect() {
          this.reset()
          for (const { labels, value } of gaugeValues(instrument)) this.set(labels, value)
        },
      })
      return instrument
    })
    gauges.labelled = labelled
  }

  distribution(name: string, help: string, untimedCount = () => 0): Distribution {
    return this.#getOrCreate(name, DistributionInstrument, () => new DistributionInstrument(help, untimedCount))
  }

  async prometheus(extra: readonly RequestGauge[] = []): Promise<string> {
    const histograms = [...this.#instruments].flatMap(([name, instrument]) =>
      instrument instanceof DistributionInstrument
        ? [`\n${instrument.histogram.text(this.#promName(name), instrument.help)}`]
        : [],
    )
    const registry = new Registry()
    for (const { name, help, labelNames, series } of extra) {
      const gauge = new PromGauge({ name: this.#promName(name), help, labelNames, registers: [registry] })
      for (const { labels, value } of series) gauge.set(labels, value)
    }
    return (await Registry.merge([this.#registry, registry]).metrics()) + histograms.join('')
  }

  json(extra: readonly RequestGauge[] = []): Promise<Readonly<Record<string, unknown>>> {
    const { start, counters, samples } = this.#last ?? this.#currentInterval()
    const list = (aggregates: Aggregates): unknown[] =>
      Object.entries(aggregates).map(([Name, figure]) => ({ Name, ...figure, Labels: {} }))
    const host = this.#options.hostname === undefined ? '' : `${this.#options.hostname}.`
    const infos = extra.flatMap(({ name, series }) =>
      series.map(one => ({ name: `${this.#options.prefix}.${host}${name}`, ...one })),
    )
    const gauges = [...this.#gauges(host), ...infos].map(({ name, value, labels }) => ({
      Name: name,
      Value: value,
      Labels: labels,
    }))
    return Promise.resolve({
      Timestamp: goTime(start),
      Gauges: gauges,
      Points: [],
      Counters: list(counters),
      Samples: list(samples),
    })
  }

  close(): void {
    this.#timer?.cancel()
    for (const close of this.#closers) close()
  }

  /**
   * Returns the current gauge values.
   * @param host name prefix: '' or `name.`
   */
  #gauges(host = ''): readonly GaugeValue[] {
    return [...this.#instruments].flatMap(([name, instrument]) =>
      gaugeValues(instrument).map(figure => ({ name: `${this.#options.prefix}.${host}${name}`, ...figure })),
    )
  }

  /** Schedules the end of the interval, whose metrics `json` then returns for the next ten seconds. */
  #tick(): void {
    this.#timer = this.#options.clock.after(intervalMilliseconds, () => {
      this.#last = this.#currentInterval()
      const { prefix, onInterval } = this.#options
      onInterval?.({ prefix, gauges: this.#gauges(), ...this.#last })
      this.#intervalStart = timesOf(this.#options.clock)
      for (const instrument of this.#instruments.values()) {
        if (instrument instanceof CounterInstrument) instrument.atIntervalStart = instrument.value
        else if (instrument instanceof DistributionInstrument) instrument.current = new SampleAggregator()
      }
      this.#tick()
    })
  }

  /** Aggregates the current interval. Omits instruments without activity, as Consul does. */
  #currentInterval(): Interval {
    const elapsed = this.#options.clock.monotonic() - this.#intervalStart.monotonic
    const counters: Record<string, Aggregate> = {}
    const samples: Record<string, Aggregate> = {}
    for (const [name, instrument] of this.#instruments) {
      const full = `${this.#options.prefix}.${name}`
      if (instrument instanceof CounterInstrument && instrument.value !== instrument.atIntervalStart) {
        counters[full] = counterAggregate(instrument.value - instrument.atIntervalStart, elapsed)
      } else if (instrument instanceof DistributionInstrument && instrument.current.count > 0)
        samples[full] = instrument.current.aggregate(elapsed)
    }
    return { start: this.#intervalStart.unix, counters, samples }
  }

  #promName(name: string): string {
    return `${this.#options.prefix}.${name}`.replace(/[^a-zA-Z0-9_:]/g, '_')
  }

  /**
   * Returns the instrument with this name, creating it if needed.
   * @throws MusterError METRIC_NAME if it has another type
   */
  #getOrCreate<Created extends Instrument>(
    name: string,
    kind: abstract new (...args: never[]) => Created,
    make: () => Created,
  ): Created {
    const known = this.#instruments.get(name)
    if (known instanceof kind) return known
    if (known !== undefined)
      throw new MusterError('METRIC_NAME', `metric ${name} is already registered with a different type`)
    const instrument = make()
    this.#instruments.set(name, instrument)
    return instrument
  }
}

/** Returns a gauge's current values; empty for other instruments. */
function gaugeValues(instrument: Instrument): readonly Pick<GaugeValue, 'value' | 'labels'>[] {
  if (instrument instanceof LabeledGaugeInstrument) {
    const { label, derived, read } = instrument.labelled
    return Object.entries(read()).map(([of, value]) => ({
      value,
      labels: { [label]: of, ...(derived && { [derived.label]: derived.of(of) }) },
    }))
  }
  const value = instrument instanceof GaugeInstrument ? instrument.now() : Number.NaN
  return Number.isNaN(value) ? [] : [{ value, labels: {} }]
}

/** Formats a time as Go does: `2026-01-01 00:00:10 +0000 UTC`. */
const goTime = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19).replace('T', ' ')} +0000 UTC`

const timesOf = (clock: Clock) => ({ unix: clock.now(), monotonic: clock.monotonic() })
