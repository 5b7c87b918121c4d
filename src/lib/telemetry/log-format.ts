import { printable } from '../text/printable.js'
import type { LogLevel } from './types.js'

/** A parsed pino line: `@level`, `@timestamp`, `@module` (absent for the root logger), `@message` and the fields. */
export type LogRecord = Readonly<Record<string, unknown>>

/** Numeric severity; higher is more severe. */
export const severity: Readonly<Record<LogLevel, number>> = { trace: 10, debug: 20, info: 30, warn: 40, error: 50 }

const tags: Readonly<Record<LogLevel, string>> = {
  trace: '[TRACE]',
  debug: '[DEBUG]',
  info: '[INFO] ',
  warn: '[WARN] ',
  error: '[ERROR]',
}
const colors: Readonly<Record<LogLevel, string>> = {
  trace: '\u001b[90m',
  debug: '\u001b[36m',
  info: '\u001b[32m',
  warn: '\u001b[33m',
  error: '\u001b[31m',
}

/** Defaults to `info`. */
export function levelOf(record: LogRecord): LogLevel {
  const level = record['@level']
  return typeof level === 'string' && level in severity ? (level as LogLevel) : 'info'
}

/**
 * Formats a record in Consul's text format: `2026-01-01T00:00:00.000Z [INFO] agent: message: key=value other="two
 * words"`.
 */
export function formatText(record: LogRecord, colored = false): string {
  const { '@level': _level, '@timestamp': time, '@module': component, '@message': message, ...fields } = record
  const level = levelOf(record)
  const tag = colored ? `${colors[level]}${tags[level]}\u001b[0m` : tags[level]
  const pairs = Object.entries(fields).map(([name, value]) => `${printable(name)}=${fieldText(value)}`)
  const prefix = typeof component === 'string' ? `${printable(component)}: ` : ''
  const head = `${String(time)} ${tag} ${prefix}${printable(typeof message === 'string' ? message : '')}`
  return pairs.length === 0 ? head : `${head}: ${pairs.join(' ')}`
}

function fieldText(value: unknown): string {
  const bare = typeof value === 'string' && value !== '' && !/[\s"=\p{Cc}]/u.test(value)
  return bare ? value : printable(JSON.stringify(value))
}
