import type { LogLevel } from '../../../../lib/telemetry/index.js'
import { tryParseObject } from '../../../../lib/data/plain-data.js'

/** A parsed line of etcd's log. `level` is the level at which the agent copies it to its own log. */
export interface EtcdLine {
  readonly level: LogLevel
  readonly message: string
  readonly fields: Readonly<Record<string, unknown>>
}

/**
 * Warnings that are expected (the socket is private to this user, etcd authentication is unused, large requests are
 * allowed), or about peer connections: the agent itself logs once when a server fails or recovers.
 */
const expectedWarnings = new Set([
  'simple token is not cryptographically signed',
  'serving client traffic insecurely; this is strongly discouraged!',
  'exceeded recommended request limit',
  'Running http and grpc server on single port. This is not recommended for production.',
  'established TCP streaming connection with remote peer',
  'closed TCP streaming connection with remote peer',
  'stopped TCP streaming connection with remote peer',
  'lost TCP streaming connection with remote peer',
  'failed to find remote peer in cluster',
  'peer became inactive (message send to peer failed)',
  'prober detected unhealthy status',
  'prober found high clock drift',
])

/** Matches what a member logs about a removed member that does not know of its removal yet. */
const removedMemberPattern = /(?:from|of) removed member|remote peer because it was removed/

/** Messages that are expected only with a certain `error` field. They are matched against {@link lineText}. */
const expectedErrors: readonly RegExp[] = [
  // Another server checks that an encrypted peer port is open.
  /^rejected connection(?: on peer endpoint)?: EOF$/,
  // A stopping etcd closes its own listeners and connections.
  /^setting up serving from embedded etcd failed\.: (?:mux: server closed|http: Server closed)$/,
  /^setting up serving from embedded etcd failed\.: accept .*use of closed network connection$/,
  /^stopp(?:ing|ed) insecure grpc server due to error: .*use of closed network connection$/,
  /^rejected connection(?: on peer endpoint)?: .*use of closed network connection$/,
  // etcd 3.6 can tell the version of its database only after the first write, and retries until then.
  /^(?:Failed to detect schema version|failed to update storage version): .*missing term information$/,
]

/** Maximum length of a field. etcd's warning about a slow request quotes the request, which can be huge. */
const maxFieldLength = 1000

/** Parses a line of zap JSON or plain Go runtime output. etcd's `info` level maps to `debug`. */
export function parseLine(text: string): EtcdLine {
  const record = tryParseObject(text)
  if (record === undefined) {
    return {
      level: /^(panic|fatal error|runtime\/cgo):/.test(text) ? 'error' : 'debug',
      // bbolt's panics quote damaged keys, which can extend into the stored values.
      message: text.replace(/\(hex\)[0-9a-f]+/g, '(hidden)').slice(0, maxFieldLength),
      fields: {},
    }
  }
  const { level, ts: _time, caller: _caller, stacktrace: _stack, msg, ...fields } = record
  const message = typeof msg === 'string' ? msg : ''
  const line: EtcdLine = { level: levels[String(level)] ?? 'error', message, fields: truncateFields(fields) }
  const isExpected =
    expectedWarnings.has(message)
    || expectedErrors.some(pattern => pattern.test(lineText(line)))
    || (line.level === 'warn' && removedMemberPattern.test(lineText(line)))
  return isExpected ? { ...line, level: 'debug' } : line
}

/** Returns the message with its `error` field, for explaining an exit. */
export const lineText = ({ message, fields }: EtcdLine): string =>
  typeof fields.error === 'string' ? `${message}: ${fields.error}` : message

const levels: Readonly<Record<string, LogLevel>> = { debug: 'trace', info: 'debug', warn: 'warn' }

const truncateFields = (fields: Readonly<Record<string, unknown>>): Readonly<Record<string, unknown>> =>
  Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      typeof value === 'string' && value.length > maxFieldLength ? `${value.slice(0, maxFieldLength)}...` : value,
    ]),
  )
