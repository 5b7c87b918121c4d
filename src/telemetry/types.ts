/** Severity in rising order. */
export type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error'

/**
 * A part's logger. Warnings and errors have a fixed message with the variables as fields, so that they can be counted.
 * A function either handles an error or returns it; it never logs and rethrows. Durations in seconds.
 */
export interface Logger {
  /** Whether debug lines are written anywhere. Code that would log thousands of lines a second asks this first. */
  readonly takesDebug: boolean
  trace(message: string, fields?: Readonly<Record<string, unknown>>): void
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void
  info(message: string, fields?: Readonly<Record<string, unknown>>): void
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void
  error(message: string, fields?: Readonly<Record<string, unknown>>): void
  /** A logger whose lines carry the part's name: `log.child('dns')`. */
  child(part: string): Logger
}

/** One formatted line for `/v1/agent/monitor`. */
export interface LogLine {
  readonly level: LogLevel
  readonly text: string
  readonly json: string
}

/** The log of the process: levels can change while it runs, and others can listen in. */
export interface LogHub {
  readonly root: Logger
  setLevel(level: LogLevel): void
  /**
   * Lines from now on, at `level` or above, whatever the log's own level. A slow listener loses lines and is told how
   * many.
   */
  subscribe(level: LogLevel, on: (line: LogLine) => void): { close(): void }
  close(): Promise<void>
}

/** A number that only rises. */
export interface Counter {
  add(by?: number): void
}
/** A number that is what it is. */
export interface Gauge {
  set(value: number): void
}
/** A distribution of observed values (seconds, bytes). */
export interface Distribution {
  observe(value: number): void
}

/** Figures of one metric by the values of a label, asked for at each collection. */
export interface Labelled {
  readonly label: string
  readonly read: () => Readonly<Record<string, number>>
}

/** Metrics registry: Prometheus text and Consul's JSON from one set of instruments. Names are dotted: `dns.queries`. */
export interface Metrics {
  /** `read`, when given, is asked at each collection, and what is added here does not count. */
  counter(name: string, help: string, read?: () => number): Counter
  /** `read`, when given, is asked at each collection. NaN: there is no figure now, and none is shown. */
  gauge(name: string, help: string, read?: () => number): Gauge
  /** A gauge with a figure for each value of a label. */
  gauges(name: string, help: string, labelled: Labelled): void
  /**
   * Seconds that something takes.
   * @param atOnce how many there were besides that took no time worth measuring, asked for at each collection
   */
  distribution(name: string, help: string, atOnce?: () => number): Distribution
  /** Text format 0.0.4. */
  prometheus(extra?: readonly InfoGauge[]): Promise<string>
  /** `{Timestamp,Gauges,Points,Counters,Samples}` as `/v1/agent/metrics` shows it. */
  json(extra?: readonly InfoGauge[]): Promise<Readonly<Record<string, unknown>>>
}

/** A gauge for one response only. Each series has the value 1. */
export interface InfoGauge {
  readonly name: string
  readonly help: string
  readonly labelNames: readonly string[]
  readonly series: readonly Readonly<Record<string, string>>[]
}
