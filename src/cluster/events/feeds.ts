import { AclFilter, unfiltered } from '../../policy/index.js'
import { readEvents, type CatalogReads, type UserEvent } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage } from '../../lib/errors.js'
import { evictOldest } from '../../lib/data/evict-oldest.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { revision } from '../../store/index.js'
import type { Logger } from '../../lib/telemetry/index.js'
import { RpcMethod, type RpcServer, type ServerCaller } from '../rpc/index.js'
import { delayToSlot } from '../heartbeat-slots.js'
import type { EventFeed } from './event-log.js'
import { isAborted } from '../../lib/async/light-signal.js'
import { ifValid, integer, number, object, orElse, string } from '../../lib/json/decoders.js'

/*
 * How user events (`/v1/event/fire`) reach every agent: they are written to the catalog, which servers watch and client
 * agents long-poll through a server.
 */

/** The long-poll RPC that a client agent uses to get events from a server. */
const sinceMethod = new RpcMethod(
  'event/since',
  object({ since: ifValid(integer), node: orElse(string, '') }),
  object({ revision: number, events: readEvents }),
)

/** The duration of a long poll, in ms. */
const maxPollMs = 55_000
/** Number of event IDs retained to detect duplicates. */
const maxSeenIds = 2048

type EventCatalog = Pick<CatalogReads, 'loaded' | 'revision' | 'events' | 'topics' | 'wait'>

/** The event feed of a server, read from its catalog. */
export const catalogFeed = (catalog: EventCatalog, clock: Clock): EventFeed => ({
  subscribe: listener => untilClosed(closed => watchCatalog(catalog, clock, listener, closed)),
})

async function watchCatalog(
  catalog: EventCatalog,
  clock: Clock,
  listener: (event: UserEvent) => void,
  closed: AbortSignal,
): Promise<void> {
  while (!catalog.loaded && !closed.aborted) {
    if (!(await catalog.wait(catalog.topics.all(), catalog.revision, maxPollMs, closed)))
      await pause(clock, 100, closed)
  }
  const topic = catalog.events.topics.all()
  for (let since = catalog.revision; !closed.aborted;) {
    // Waits return immediately on a closed catalog.
    if (!(await catalog.wait(topic, since, maxPollMs, closed))) await pause(clock, 100, closed)
    if (isAborted(closed)) return
    const events = catalog.events.since(since)
    since = catalog.revision
    for (const event of events) listener(event)
  }
}

const eventResources = ['event'] as const

/**
 * Registers the RPC that serves events to client agents.
 * @param onDisconnect called with the node name if its agent disconnects during a long poll
 */
export function serveEvents(
  server: RpcServer,
  catalog: EventCatalog & Pick<CatalogReads, 'members'>,
  clock: Clock,
  onDisconnect: (node: string) => void,
): void {
  sinceMethod.handle(
    server,
    {
      from: 'agents',
      requires: {
        checkedByHandler: 'the agent of a node gets all events, and other callers those that they may read',
      },
      filtersBy: eventResources,
      bodyLimit: 1024,
      rejectDuringFailover: true,
    },
    async ({ since, node }, { aborted, authorize }) => {
      await authorize()
      // On the first request, return only the revision to start from. Do the same if the agent's revision is ahead of
      // this store, which must then be a new one.
      if (since === undefined || since > catalog.revision) return { revision: catalog.revision, events: [] }
      const from = revision(since)
      // In a large cluster, polls are timed to end together, so that the server wakes less often.
      const pollMs = delayToSlot(maxPollMs, clock.monotonic(), catalog.members.count)
      await catalog.wait(catalog.events.topics.all(), from, pollMs, aborted)
      const caller = await authorize()
      // A caller with node:write counts as that node's agent and gets all events, as in Consul's gossip.
      const isNodeAgent = caller.authorizer.allows('node', 'write', node)
      if (aborted.aborted && isNodeAgent) onDisconnect(node)
      const aclFilter = isNodeAgent ? unfiltered : AclFilter.of(caller, eventResources)
      const events = aclFilter.of(catalog.events.since(from), ({ name }) => aclFilter.canRead('event', name))
      return { revision: catalog.revision, events }
    },
  )
}

export interface ServerFeedDeps {
  /** Sends an RPC to any server. */
  readonly call: ServerCaller['call']
  /** Waits after this many consecutive failures. */
  readonly backOff: (failures: number, signal: AbortSignal) => Promise<void>
  readonly node: string
  readonly clock: Clock
  readonly log: Logger
}

/**
 * The event feed of a client agent, long-polled from a server. Events fired while no server was reachable are delivered
 * later.
 */
export const serverFeed = (deps: ServerFeedDeps): EventFeed => ({
  subscribe: listener => untilClosed(closed => pollServer(deps, listener, closed)),
})

async function pollServer(
  { call, backOff, node, clock, log }: ServerFeedDeps,
  listener: (event: UserEvent) => void,
  closed: AbortSignal,
): Promise<void> {
  const seen = new Set<string>()
  let since: number | undefined
  let failures = 0
  while (!closed.aborted) {
    try {
      const options = {
        timeout: maxPollMs + 10_000,
        signal: closed,
        isContinuous: true,
        mayRetry: true,
        mayDefer: true,
      }
      const { revision: at, events } = await sinceMethod.callServer({ call }, { since, node }, options)
      failures = 0
      // Avoids a busy loop if the server returns at once without progress.
      if (since === at) await pause(clock, 10, closed)
      since = at
      // A server that lags behind the previous one repeats some events.
      for (const event of events)
        if (!seen.has(event.id)) {
          seen.add(event.id)
          listener(event)
        }
      evictOldest(seen, maxSeenIds)
    } catch (error) {
      if (isAborted(closed)) return
      failures++
      log.debug('failed to poll servers for events', { failures, error: errorMessage(error) })
      await backOff(failures + 2, closed)
    }
  }
}
