import type { Writable } from 'node:stream'
import { untilEnded, type EndSignal } from '../../../lib/async/end-signal.js'
import { MusterError } from '../../../lib/errors.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import type { LogLevel } from '../../../lib/telemetry/index.js'
import { agentRead } from '../../access/agent-requirements.js'
import type { ApiResponse } from '../../response/api-response.js'
import type { Deps } from '../../deps.js'
import type { ApiRequest, Route } from '../../route.js'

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
export const agentMonitorRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/agent/monitor',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Stream the log',
      details: 'Continues until the client disconnects or its token loses the permission.',
      parameters: {
        loglevel: '`trace`, `debug`, `info` (default), `warn` or `err`.',
        logjson: 'Format each line as JSON.',
      },
      needs: agentRead(deps),
      shows: 'nothing secret',
      answer: request => monitor(deps, request),
    },
  },
]

function monitor(deps: Deps, request: ApiRequest): ApiResponse {
  const { query } = request
  const word = query.first('loglevel')
  const name = word === '' ? 'info' : word.toLowerCase()
  const level = Object.hasOwn(levels, name) ? levels[name] : undefined
  if (level === undefined)
    throw new MusterError('HTTP_PARAMETER', `Bad request: Unknown log level: ${word}`, { status: 400 })
  const asJson = query.has('logjson') && (parseBool(query.first('logjson')) ?? true)
  return {
    kind: 'stream',
    type: 'text/plain; charset=utf-8',
    headers: ['X-Content-Type-Options', 'nosniff'],
    start: sink => {
      void deps.revocations.during(request, ended => {
        void deps.revocations.keepFresh(request.caller, ended)
        streamLog(deps, level, asJson, sink, ended)
        return untilEnded(ended)
      })
    },
  }
}

function streamLog({ logs, clock }: Deps, level: LogLevel, asJson: boolean, sink: Writable, gone: EndSignal): void {
  let waiting: string[] = []
  let characters = 0
  let dropped = 0
  let ready = true
  let scheduled = false
  const flush = (): void => {
    scheduled = false
    if (!ready || gone.aborted || waiting.length === 0) return
    const lost = dropped === 0 ? '' : `[${dropped} lines were left out: this reader is too slow]\n`
    const lines = waiting
    waiting = []
    characters = 0
    dropped = 0
    ready = sink.write(`${lines.join('\n')}\n${lost}`)
  }
  const subscription = logs.subscribe(level, line => {
    const shown = asJson ? line.json : line.text
    if (waiting.length >= monitorBacklog.lines || characters + shown.length > monitorBacklog.characters) dropped++
    else {
      waiting.push(shown)
      characters += shown.length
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
  if (gone.aborted) end()
  else gone.addEventListener('abort', end, { once: true })
}
