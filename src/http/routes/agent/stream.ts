import { once } from 'node:events'
import type { Writable } from 'node:stream'
import { closingController } from '../../../lib/async/closing-controller.js'
import { untilAborted, type AbortSignalLike } from '../../../lib/async/light-signal.js'
import { errorMessage } from '../../../lib/errors.js'
import { pause } from '../../../lib/async/pause.js'
import { tokenForHeader, tokenHeader } from '../../../model/acl/token-header.js'
import type { InternalResponse, InternalRequest } from '../../../cluster/rpc/index.js'
import { secretOf } from '../../access/caller.js'
import type { ApiResponse } from '../../response/api-response.js'
import { changedPart } from '../../response/changed-part.js'
import { isEmptyBody } from '../../reads/acl-filter-headers.js'
import type { RouteDeps } from '../../deps.js'
import { ChangeCount } from '../../reads/change-count.js'
import type { ApiRequest, Route } from '../../route.js'
import { PollPacer } from '../../../lib/async/poll-pacer.js'
import type { Caller } from '../../../model/acl/access.js'
import { StreamMemory, type StreamShare } from '../../response/stream-memory.js'
import { badParameter } from '../../request/bad-parameter.js'

/** Maximum watches per stream. The web UI shows few lists at a time, and each costs the agent a blocking query. */
const maxWatches = 24

/** Keep-alive interval in milliseconds. */
const keepAliveMs = 5000

/** Poll interval in milliseconds for changes to this agent's local state. */
const pollIntervalMs = 100

/** Milliseconds after which a request is repeated if its response has no index or it was rejected. */
const refreshMs = 5000

/** Returns the delay in ms after an event, longer after a large one, which rate-limits data that changes constantly. */
const delayAfterEvent = (characters: number): number => 50 + Math.min(characters / 10_000, 1000)

/** `/v1/agent/stream`: streams the responses to several GET requests, resending each when it changes. */
export const agentStreamRoutes = (deps: RouteDeps, memory = new StreamMemory()): readonly Route[] => [
  {
    path: '/v1/agent/stream',
    accepts: 'local',
    whileNotReady: true,
    // Each watched request is authorized separately, with this request's token.
    GET: {
      summary: 'Watch several requests over one connection',
      details:
        'Sends each response as a server-sent event, and again whenever it changes. See the [stream format](../stream.md).',
      parameters: {
        watch: 'A GET request to watch, such as `/v1/catalog/services`. May be repeated.',
        patch: 'After the first response, send only the changed part.',
      },
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: request => stream(deps, memory, request),
    },
  },
]

function stream(deps: RouteDeps, memory: StreamMemory, { query, header }: ApiRequest): ApiResponse {
  const targets = query.all('watch')
  const problem = targetsError(targets)
  if (problem !== undefined)
    throw badParameter(
      problem,
      'pass each request in its own parameter: ?watch=/v1/catalog/services&watch=/v1/agent/members',
    )
  const secret = secretOf(query, header)
  return {
    kind: 'stream',
    type: 'text/event-stream; charset=utf-8',
    // Buffering proxies would delay the events.
    headers: ['Cache-Control', 'no-cache, no-transform', 'X-Accel-Buffering', 'no'],
    start: (sink, signal) => {
      const events = new EventStream(sink, signal)
      const share = memory.open()
      const options = { secret, share, patches: query.has('patch') }
      void callerOf(deps, secret).then(caller => caller && deps.revocations.refreshUntil(caller, events.signal))
      void Promise.race([
        events.keepAlive(deps),
        ...targets.map((target, watch) => runWatch(deps, events, { target, watch, ...options })),
      ])
        .catch((error: unknown) => {
          deps.log.error('agent stream failed', { error: errorMessage(error) })
        })
        .finally(() => {
          events.end()
          share.release()
        })
    },
  }
}

function targetsError(targets: readonly string[]): string | undefined {
  if (targets.length === 0) return 'there is nothing to watch'
  if (targets.length > maxWatches) return `a stream follows at most ${maxWatches} requests, not ${targets.length}`
  const foreign = targets.find(target => !target.startsWith('/v1/') || target.startsWith('/v1/agent/stream'))
  return foreign === undefined ? undefined : `"${foreign}" cannot be watched`
}

/** One request that a stream watches. */
interface StreamWatch {
  readonly target: string
  /** Its index among the stream's watches, which identifies it in events. */
  readonly watch: number
  /** The client's token, '' for none. */
  readonly secret: string
  readonly share: StreamShare
  /** Whether to send diffs, which the client applies to the previous body. */
  readonly patches: boolean
}

const isFiltered = ({ isFiltered, mayBeFiltered }: InternalResponse): boolean => (isFiltered ?? mayBeFiltered) === true

/** Filtering alone is a change only for an empty result, which then means something else. */
const differs = (before: InternalResponse, now: InternalResponse): boolean =>
  before.status !== now.status
  || before.body !== now.body
  || (isEmptyBody(now.body) && isFiltered(before) !== isFiltered(now))

/** Sends the response to one request, and again after each change, until the stream ends or the permission is lost. */
async function runWatch(
  deps: RouteDeps,
  events: EventStream,
  { target, watch, secret, share, patches }: StreamWatch,
): Promise<void> {
  const { clock } = deps
  const { signal } = events
  const headers = secret === '' ? [] : [tokenHeader, tokenForHeader(secret)]
  const reserve = (bytes: number): void => {
    share.reserve(watch, bytes)
  }
  const localChanges = localStateChanges(deps)
  const pacer = new PollPacer(clock, refreshMs)
  let sent: InternalResponse | undefined
  let index = ''
  let fingerprint: string | undefined
  while (!signal.aborted) {
    await pacer.next(index, signal)
    const seen = localChanges.index
    const caller = await callerOf(deps, secret)
    // A blocking query notices only the changes of permissions that happen while it waits.
    if (caller?.authorizer.fingerprint !== fingerprint) index = ''
    fingerprint = caller?.authorizer.fingerprint
    const response = await events.dispatch(deps, {
      method: 'GET',
      target: sent === undefined ? target : withIndex(target, index),
      headers,
      reserve,
    })
    if (response === undefined) return
    // An error replaces the previous body, whose bytes are still reserved.
    if (response.status >= 400) reserve(0)
    if (sent === undefined || differs(sent, response)) {
      const part = patches && sent !== undefined ? changedPart(sent.body, response.body) : undefined
      await events.send(
        {
          watch,
          status: response.status,
          ...(response.index !== '' && { index: response.index }),
          ...(response.hint !== undefined && { hint: response.hint }),
          ...(isFiltered(response) && { filtered: true }),
          ...(part && { keep: [part.start, part.end] }),
        },
        part?.text ?? response.body,
      )
      // A client that resumes with an index had the permission when it got that index.
      const wasPermitted = sent === undefined ? /[?&](?:index|hash)=/.test(target) : sent.status !== 403
      if (response.status === 403 && wasPermitted) return
      sent = response
      await pause(clock, delayAfterEvent(part?.text.length ?? response.body.length), signal)
    }
    // A not-found response has an index too, so creation is reported immediately.
    index = response.index
    if (index === '') await untilStale(deps, () => localChanges.index !== seen, caller, signal)
  }
}

/** Undefined for a token that does not exist; each watched request reports that itself. */
async function callerOf({ callers }: RouteDeps, secret: string): Promise<Caller | undefined> {
  try {
    return await callers.of(secret, false)
  } catch {
    return undefined
  }
}

/**
 * Waits until a response without an index must be refreshed: the agent's state or the permissions changed, or the
 * interval passed.
 */
async function untilStale(
  { clock, permissions }: RouteDeps,
  hasChanged: () => boolean,
  caller: Caller | undefined,
  signal: AbortSignalLike,
): Promise<void> {
  let left = refreshMs
  const cancel = caller && permissions.once(caller, () => (left = 0))
  do {
    await pause(clock, pollIntervalMs, signal)
    left -= pollIntervalMs
  } while (left > 0 && !hasChanged() && !signal.aborted)
  cancel?.()
}

/** Tracks changes to the agent's local state, whose responses have no index to block on. */
const localStateChanges = ({ agent, membership, settings }: RouteDeps): ChangeCount =>
  new ChangeCount(() => [
    settings(),
    agent.services().changes,
    agent.checks().changes,
    agent.lastReload,
    membership.members(),
    membership.leader(),
  ])

/**
 * Returns the target with this `index`, or without one if it is ''. The client's own `index` and `wait` apply only to
 * the first request.
 */
function withIndex(target: string, index: string): string {
  const [path = '', ...search] = target.split('?')
  const parameters = new URLSearchParams(`?${search.join('?')}`)
  parameters.delete('index')
  if (index !== '') {
    parameters.delete('wait')
    parameters.set('index', index)
  }
  return parameters.size === 0 ? path : `${path}?${parameters.toString()}`
}

/** Writes server-sent events to one client, respecting backpressure. */
class EventStream {
  readonly #sink: Writable
  readonly #controller = closingController()
  #last = 0
  #sending: Promise<unknown> = Promise.resolve()

  constructor(sink: Writable, disconnected: AbortSignalLike) {
    this.#sink = sink
    void untilAborted(disconnected).then(() => {
      this.end()
    })
  }

  /** Aborted when the stream has ended, from either side. */
  get signal(): AbortSignalLike {
    return this.#controller.signal
  }

  end(): void {
    if (this.signal.aborted) return
    this.#controller.abort()
    this.#sink.end()
  }

  /** Runs a request on the client's behalf; undefined if the stream has ended. */
  async dispatch({ dispatch }: RouteDeps, request: InternalRequest): Promise<InternalResponse | undefined> {
    try {
      return await dispatch(request, this.#controller.signal)
    } catch (error) {
      if (this.signal.aborted) return undefined
      throw error
    }
  }

  /** Sends one event. Its data is a line of JSON followed by the body. */
  send(metadata: object, body: string): Promise<unknown> {
    const lines = body === '' ? '' : `\ndata: ${body.replace(/\r\n|[\r\n]/g, '\ndata: ')}`
    return this.#write(`event: answer\ndata: ${JSON.stringify(metadata)}${lines}\n\n`)
  }

  /** Sends keep-alive comments, which also detect a client that disconnected silently. */
  async keepAlive({ clock }: RouteDeps): Promise<void> {
    while (!this.signal.aborted) {
      await pause(clock, keepAliveMs, this.signal)
      if (clock.monotonic() - this.#last >= keepAliveMs / 2) await this.#write(': alive\n\n')
      this.#last = clock.monotonic()
    }
  }

  #write(text: string): Promise<unknown> {
    this.#sending = this.#sending.then(async () => {
      if (this.signal.aborted || this.#sink.write(text)) return
      await once(this.#sink, 'drain', { signal: this.#controller.signal }).catch(() => undefined)
    })
    return this.#sending
  }
}
