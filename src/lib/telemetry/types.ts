/** In ascending order of severity. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

/**
 * A component's logger. Warnings and errors use a fixed message with variables as fields, so they can be counted. A
 * function either handles an error or returns it; it never logs and rethrows. Durations are in seconds.
 */
export interface Logger {
  /**
   * Whether debug lines are written anywhere. Check this first in code that would log thousands of lines per second.
   */
  readonly isDebugEnabled: boolean
  trace(message: string, fields?: Readonly<Record<string, unknown>>): void
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void
  info(message: string, fields?: Readonly<Record<string, unknown>>): void
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void
  error(message: string, fields?: Readonly<Record<string, unknown>>): void
  /** Returns a logger that adds the component's name: `log.child('dns')`. */
  child(component: string): Logger
}

/** One formatted line for `/v1/agent/monitor`. */
export interface LogLine {
  readonly level: LogLevel
  readonly text: string
  readonly json: string
}

/** The process log. Supports level changes at runtime and subscribers. */
export interface LogHub {
  readonly root: Logger
  setLevel(level: LogLevel): void
  /**
   * Subscribes to future lines at `level` or above, regardless of the log's own level. A slow listener loses lines and
   * receives their count.
   */
  subscribe(level: LogLevel, on: (line: LogLine) => void): { close(): void }
  /** Deletes the log files beyond the limit. Call it once no other process can be writing to them. */
  pruneFiles(): void
  close(): Promise<void>
}

/** A value that only increases. */
export interface Counter {
  add(by?: number): void
}
/** A value that can go up and down. */
export interface Gauge {
  set(value: number): void
}
/** A distribution of observed values (seconds, bytes). */
export interface Distribution {
  observe(value: number): void
}

/** A metric's values by label value, read at each collection. */
export interface LabeledValues {
  readonly label: string
  /** A second label, whose value follows from the first. */
  readonly derived?: { readonly label: string; readonly of: (value: string) => string }
  readonly read: () => Readonly<Record<string, number>>
}

/** Metrics registry: Prometheus text and Consul's JSON from one set of instruments. Names are dotted: `dns.queries`. */
export interface Metrics {
  /** If given, `read` supplies the value at each collection, and `add` is ignored. */
  counter(name: string, help: string, read?: () => number): Counter
  /** If given, `read` supplies the value at each collection. NaN or an exception omits the metric. */
  gauge(name: string, help: string, read?: () => number): Gauge
  /** Registers a gauge with one value per label value. */
  gauges(name: string, help: string, labelled: LabeledValues): void
  /**
   * Registers a distribution of durations in seconds.
   * @param untimedCount returns the number of additional events that were too fast to measure; read at each collection
   */
  distribution(name: string, help: string, untimedCount?: () => number): Distribution
  /** Prometheus text format 0.0.4. */
  prometheus(extra?: readonly RequestGauge[]): Promise<string>
  /** Returns `{Timestamp,Gauges,Points,Counters,Samples}` for `/v1/agent/metrics`. */
  json(extra?: readonly RequestGauge[]): Promise<Readonly<Record<string, unknown>>>
}

/** A gauge for one response only, because its series depend on the caller. */
export interface RequestGauge {
  readonly name: string
  readonly help: string
  readonly labelNames: readonly string[]
  readonly series: readonly { readonly labels: Readonly<Record<string, string>>; readonly value: number }[]
}
