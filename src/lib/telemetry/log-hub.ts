import { pino } from 'pino'
import type { Clock } from '../async/clock.js'
import { formatText, levelOf, severity, type LogRecord } from './log-format.js'
import { LogFile, type LogFileOptions } from './log-file.js'
import type { SecretValues } from '../text/secret-values.js'
import { cleanFields, scrub } from './redact.js'
import type { Logger, LogHub, LogLevel, LogLine } from './types.js'

/** Maximum queued lines per listener; enough for the burst from reloading thousands of files. */
const backlog = 1024

/**
 * Delivers lines to one listener asynchronously and in order, so the listener cannot delay or break the logging code,
 * or recurse. Lines beyond the backlog are dropped, and the listener receives their count.
 */
class LogListener {
  readonly #listener: (line: LogLine) => void
  readonly #lost: (count: number) => LogLine
  #waiting: LogLine[] = []
  #dropped = 0
  #scheduled: NodeJS.Immediate | undefined

  /** `lost` builds the line that reports the number of dropped lines. */
  constructor(on: (line: LogLine) => void, lost: (count: number) => LogLine) {
    this.#listener = on
    this.#lost = lost
  }

  push(line: LogLine): void {
    if (this.#waiting.length >= backlog) this.#dropped++
    else this.#waiting.push(line)
    this.#scheduled ??= setImmediate(() => {
      this.#deliver()
    })
  }

  close(): void {
    if (this.#scheduled !== undefined) clearImmediate(this.#scheduled)
    this.#waiting = []
    this.#dropped = 0
  }

  #deliver(): void {
    this.#scheduled = undefined
    const lines = this.#waiting
    if (this.#dropped > 0) lines.push(this.#lost(this.#dropped))
    this.#waiting = []
    this.#dropped = 0
    for (const line of lines) this.#listener(line)
  }
}

export interface LogHubOptions {
  readonly level: LogLevel
  /** Write JSON instead of text, to both the stream and the file. */
  readonly json: boolean
  /** The output stream. An error, such as a closed pipe, silences only this stream. */
  readonly stream: NodeJS.WritableStream
  readonly colors: boolean
  readonly file?: LogFileOptions
  /** Masked in messages and fields. */
  readonly secrets?: SecretValues
  readonly clock: Clock
}

/**
 * Opens the process log. Lines are written before the logging call returns.
 * @throws MusterError LOG_FILE if a configured log file cannot be opened
 */
export const createLogHub = (options: LogHubOptions): LogHub => new Hub(options)

class Hub implements LogHub {
  readonly root: Logger
  readonly #options: LogHubOptions
  readonly #pino: pino.Logger
  readonly #file: LogFile | undefined = undefined
  readonly #listeners = new Map<LogListener, LogLevel>()
  readonly #onStreamError = (): void => {
    this.#streamIsGone = true
  }
  #level: LogLevel
  #streamIsGone = false

  constructor(options: LogHubOptions) {
    this.#options = options
    this.#level = options.level
    if (options.file !== undefined)
      this.#file = new LogFile(options.file, options.clock, message => {
        this.#reportFileError(message)
      })
    options.stream.on('error', this.#onStreamError)
    this.#pino = pino(
      {
        level: options.level,
        base: null,
        messageKey: '@message',
        timestamp: () => `,"@timestamp":"${timestamp(options.clock)}"`,
        formatters: { level: label => ({ '@level': label }) },
      },
      {
        write: line => {
          this.#write(line)
        },
      },
    )
    this.root = new ComponentLogger(this.#pino, undefined, options.secrets)
  }

  setLevel(level: LogLevel): void {
    this.#level = level
    this.#updateLevel()
  }

  subscribe(level: LogLevel, on: (line: LogLine) => void): { close(): void } {
    const listener = new LogListener(on, count =>
      line({
        '@level': 'warn',
        '@timestamp': timestamp(this.#options.clock),
        'count': count,
        '@message': 'log lines were left out: too many at once',
      }),
    )
    this.#listeners.set(listener, level)
    this.#updateLevel()
    return {
      close: () => {
        this.#listeners.delete(listener)
        listener.close()
        this.#updateLevel()
      },
    }
  }

  pruneFiles(): void {
    this.#file?.prune()
  }

  close(): Promise<void> {
    for (const listener of this.#listeners.keys()) listener.close()
    this.#listeners.clear()
    this.#pino.level = 'silent'
    this.#file?.close()
    this.#options.stream.removeListener('error', this.#onStreamError)
    return Promise.resolve()
  }

  /** Sets pino's level to the most verbose one that the log or any listener needs. */
  #updateLevel(): void {
    this.#pino.level = [this.#level, ...this.#listeners.values()].reduce((a, b) => (severity[a] <= severity[b] ? a : b))
  }

  #write(json: string): void {
    const record = JSON.parse(json) as LogRecord
    const level = severity[levelOf(record)]
    if (level >= severity[this.#level]) {
      const { json: asJson, colors, stream } = this.#options
      if (!this.#streamIsGone) stream.write(asJson ? json : `${formatText(record, colors)}\n`)
      this.#file?.write(asJson ? json : `${formatText(record)}\n`)
    }
    for (const [listener, minLevel] of this.#listeners) {
      if (level >= severity[minLevel]) listener.push(line(record, json.trimEnd()))
    }
  }

  #reportFileError(message: string): void {
    const record = { '@level': 'error', '@timestamp': timestamp(this.#options.clock), '@message': message }
    if (!this.#streamIsGone)
      this.#options.stream.write(`${this.#options.json ? JSON.stringify(record) : formatText(record)}\n`)
  }
}

const timestamp = (clock: Clock): string => new Date(clock.now()).toISOString()

const line = (record: LogRecord, json = JSON.stringify(record)): LogLine => ({
  level: levelOf(record),
  text: formatText(record),
  json,
})

/** All components share one pino logger, so changing the level is one assignment. */
class ComponentLogger implements Logger {
  readonly #pino: pino.Logger
  readonly #component: string | undefined
  readonly #secrets: SecretValues | undefined

  constructor(logger: pino.Logger, component: string | undefined, secrets: SecretValues | undefined) {
    this.#secrets = secrets
    this.#pino = logger
    this.#component = component
  }

  get isDebugEnabled(): boolean {
    return this.#pino.isLevelEnabled('debug')
  }

  trace(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log('trace', message, fields)
  }
  debug(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log('debug', message, fields)
  }
  info(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log('info', message, fields)
  }
  warn(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log('warn', message, fields)
  }
  error(message: string, fields?: Readonly<Record<string, unknown>>): void {
    this.#log('error', message, fields)
  }

  child(component: string): Logger {
    return new ComponentLogger(
      this.#pino,
      this.#component === undefined ? component : `${this.#component}.${component}`,
      this.#secrets,
    )
  }

  #log(level: LogLevel, message: string, fields: Readonly<Record<string, unknown>> | undefined): void {
    if (!this.#pino.isLevelEnabled(level)) return
    const clean = fields === undefined ? {} : cleanFields(fields, this.#secrets)
    this.#pino[level](
      this.#component === undefined ? clean : { '@module': this.#component, ...clean },
      scrub(message, this.#secrets),
    )
  }
}
