import type { Counter, Logger, LogLevel, Metrics } from '../telemetry/index.js'
import type { FromReader } from './reader-messages.js'

type Tell = (message: FromReader) => void

/** The log of the agent, as its readers write it. */
export class ToldLog implements Logger {
  readonly takesDebug = false
  readonly #tell: Tell
  readonly #parts: readonly string[]

  constructor(tell: Tell, parts: readonly string[] = []) {
    this.#tell = tell
    this.#parts = parts
  }

  /** Single steps are not told: they would take the time of both processes, whatever the log's level. */
  trace(): void {
    return
  }
  debug(): void {
    return
  }
  info(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#write('info', message, fields)
  }
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#write('warn', message, fields)
  }
  error(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#write('error', message, fields)
  }
  child(part: string): Logger {
    return new ToldLog(this.#tell, [...this.#parts, part])
  }

  #write(level: LogLevel, message: string, fields: Readonly<Record<string, unknown>> = {}): void {
    this.#tell({ kind: 'log', level, parts: this.#parts, message, fields })
  }
}

/** Counters of the agent that its readers add to. */
export const toldCounters = (tell: Tell): Pick<Metrics, 'counter'> => ({
  counter: (name, help): Counter => ({
    add: (by = 1) => {
      tell({ kind: 'counted', name, help, by })
    },
  }),
})
