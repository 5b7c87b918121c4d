import type { Writable } from 'node:stream'
import { untilAborted, type AbortSignalLike } from '../../../lib/async/light-signal.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import type { LogLevel, LogLine } from '../../../lib/telemetry/index.js'
import { agentRead } from '../../access/agent-requirements.js'
import { withoutKeys } from '../../access/log-filter.js'
import type { ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'
import { badParameter } from '../../request/bad-parameter.js'

const levels: Readonly<Record<string, LogLevel>> = {
  trace: 'trace',
  debug: 'debug',
  info: 'info',
  warn: 'warn',
  err: 'error',
  error: 'error',
}

// Flush interval in ms, as in Consul, so that a burst of lines is sent together.
const flushIntervalMs = 200

/** Buffer limits for a slow reader; further lines are counted and dropped. The line limit matches Consul's. */
const monitorBacklog = { lines: 512, characters: 256 * 1024 } as const

/** `/v1/agent/monitor`: streams the log until the client disconnects or loses its permission. */
export const agentMonitorRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/monitor',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Stream the log',
      details:
        'Continues until the client disconnects or its token loses the permission. Unless the token can read all keys, the fields that may name a key are `<hidden>`.',
      parameters: {
        loglevel: '`trace`, `debug`, `info` (default), `warn` or `err`.',
        logjson: 'Format each line as JSON.',
      },
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => monitor(deps, request),
    },
  },
]

function monitor(deps: RouteDeps, request: ApiRequest): ApiResponse {
  const { query } = request
  const word = query.first('loglevel')
  const name = word === '' ? 'info' : word.toLowerCase()
  const level = Object.hasOwn(levels, name) ? levels[name] : undefined
  if (level === undefined) throw badParameter(`Bad request: Unknown log level: ${word}`)
  const asJson = query.has('logjson') && (parseBool(query.first('logjson')) ?? true)
  const readsAllKeys = request.caller.authorizer.allowsAll('key', 'read')
  const format = (line: LogLine): string => (readsAllKeys ? line : withoutKeys(line))[asJson ? 'json' : 'text']
  return {
    kind: 'stream',
    type: 'text/plain; charset=utf-8',
    headers: ['X-Content-Type-Options', 'nosniff'],
    start: sink => {
      const stream = (ended: AbortSignalLike): Promise<void> => {
        void deps.revocations.refreshUntil(request.caller, ended)
        streamLog(deps, level, format, sink, ended)
        return untilAborted(ended)
      }
      void deps.revocations.during(request, stream, ({ authorizer }) => {
        if (readsAllKeys && !authorizer.allowsAll('key', 'read')) throw new Error('the token has lost key:read')
      })
    },
  }
}

function streamLog(
  { logs, clock }: RouteDeps,
  level: LogLevel,
  format: (line: LogLine) => string,
  sink: Writable,
  signal: AbortSignalLike,
): void {
  let buffered: string[] = []
  let characters = 0
  let dropped = 0
  let ready = true
  let scheduled = false
  const flush = (): void => {
    scheduled = false
    if (!ready || signal.aborted || buffered.length === 0) return
    const lost = dropped === 0 ? '' : `[${dropped} lines were left out: this reader is too slow]\n`
    const lines = buffered
    buffered = []
    characters = 0
    dropped = 0
    ready = sink.write(`${lines.join('\n')}\n${lost}`)
  }
  const subscription = logs.subscribe(level, line => {
    const formatted = format(line)
    if (buffered.length >= monitorBacklog.lines || characters + formatted.length > monitorBacklog.characters) dropped++
    else {
      buffered.push(formatted)
      characters += formatted.length
    }
    if (!scheduled) {
      scheduled = true
      clock.after(flushIntervalMs, flush)
    }
  })
  sink.on('drain', () => {
    ready = true
    flush()
  })
  const end = (): void => {
    subscription.close()
    sink.end()
  }
  if (signal.aborted) end()
  else signal.addEventListener('abort', end, { once: true })
}
