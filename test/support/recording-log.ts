import type { Logger, LogLevel } from '../../src/lib/telemetry/index.js'

export interface RecordedLine {
  readonly level: LogLevel
  readonly part: string
  readonly message: string
  readonly fields: Readonly<Record<string, unknown>>
}

/** A logger that records its lines instead of printing them. Child loggers share the list. */
export class RecordingLog implements Logger {
  /**
   * Debug logging is off by default, as at level info, because it disables the server's fast path for cached responses.
   */
  constructor(
    readonly lines: RecordedLine[] = [],
    readonly part = '',
    readonly isDebugEnabled = false,
  ) {}
  trace(message: string, fields = {}): void {
    this.#add('trace', message, fields)
  }
  debug(message: string, fields = {}): void {
    this.#add('debug', message, fields)
  }
  info(message: string, fields = {}): void {
    this.#add('info', message, fields)
  }
  warn(message: string, fields = {}): void {
    this.#add('warn', message, fields)
  }
  error(message: string, fields = {}): void {
    this.#add('error', message, fields)
  }
  child(part: string): Logger {
    return new RecordingLog(this.lines, part, this.isDebugEnabled)
  }

  /** The messages logged at a level. */
  messages(level: LogLevel): readonly string[] {
    return this.lines.filter(line => line.level === level).map(line => line.message)
  }

  #add(level: LogLevel, message: string, fields: Readonly<Record<string, unknown>>): void {
    this.lines.push({ level, part: this.part, message, fields })
  }
}
