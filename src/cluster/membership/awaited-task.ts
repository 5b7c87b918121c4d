import { removeAwaitedNode, type AwaitedNode, type Catalog } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { chunks } from '../../lib/data/chunks.js'
import { errorMessage } from '../../lib/errors.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import { awaitedNodeMs, maxAbsenceMs } from '../timings.js'
import type { LeaderTask } from './types.js'

export interface AwaitedTaskDeps {
  readonly catalog: Catalog
  /** Whether a TCP connection is refused. Never rejects. */
  readonly isClosedPort: (host: string, port: number) => Promise<boolean>
  /** The cluster port of agents whose port the snapshot lacks. */
  readonly defaultPort: number
  readonly clock: Clock
  readonly log: Logger
}

const maxConnections = 128

/** Times are monotonic milliseconds. */
interface Wait {
  readonly deadline: number
  closedSince: number | undefined
}

/** The leader task that removes the nodes of a restored snapshot whose agents are gone, or do not return in time. */
export const awaitedTask =
  (deps: AwaitedTaskDeps): LeaderTask =>
  () =>
    untilClosed(async closed => {
      const { catalog, clock, log } = deps
      const failures = new DeduplicatingLog(log, clock)
      const waits = new WeakMap<AwaitedNode, Wait>()
      while (!closed.aborted) {
        const topic = catalog.awaitedNodes.topics.all()
        if (catalog.awaitedNodes.count === 0) await catalog.wait(topic, topic.index, maxAbsenceMs, closed)
        try {
          await checkAll(deps, waits, closed)
        } catch (error) {
          const reason = errorMessage(error)
          failures.log('warn', 'failed to remove a node of the restored snapshot; retrying', reason, { error: reason })
        }
        await pause(clock, awaitedNodeMs.probe, closed)
      }
    })

async function checkAll(deps: AwaitedTaskDeps, waits: WeakMap<AwaitedNode, Wait>, closed: AbortSignal): Promise<void> {
  const { catalog, clock, log } = deps
  const mayTrustPorts = catalog.awaitedNodes.count > 0 && !(await hasFirewall(deps))
  const check = async (awaited: AwaitedNode): Promise<void> => {
    const wait = waits.get(awaited) ?? newWait(awaited, clock.now(), clock.monotonic())
    waits.set(awaited, wait)
    const node = catalog.nodes.withId(awaited.id)
    const isClosed =
      node !== undefined && mayTrustPorts && (await deps.isClosedPort(node.address, awaited.port || deps.defaultPort))
    wait.closedSince = isClosed ? (wait.closedSince ?? clock.monotonic()) : undefined
    const reason = reasonToRemove(wait, clock.monotonic())
    if (closed.aborted || (reason === undefined && catalog.members.get(awaited.id) === undefined)) return
    if ((await catalog.execute(removeAwaitedNode(awaited.id), { reason })).result)
      log.warn('removed a node of the restored snapshot', { node: node?.node, reason })
  }
  for (const chunk of chunks(catalog.awaitedNodes.all(), maxConnections))
    if (!closed.aborted) await Promise.all(chunk.map(check))
}

const newWait = ({ until }: AwaitedNode, now: number, monotonic: number): Wait => ({
  deadline: monotonic + Math.min(maxAbsenceMs, Math.max(awaitedNodeMs.minWait, until - now)),
  closedSince: undefined,
})

function reasonToRemove({ deadline, closedSince }: Wait, now: number): string | undefined {
  if (closedSince !== undefined && now - closedSince >= awaitedNodeMs.portClosed) return 'its port refuses connections'
  return now >= deadline ? 'its agent has not returned within ten minutes of the restore' : undefined
}

/**
 * Whether a firewall rejects connections to the client agents. That is assumed if even the ports of agents that are
 * known to be alive refuse connections.
 */
async function hasFirewall({ catalog, isClosedPort }: AwaitedTaskDeps): Promise<boolean> {
  const returned = catalog.members
    .all()
    .filter(({ info }) => !info.server && catalog.livenessMarkers.get(info.id) !== undefined)
    .slice(0, 3)
  const areClosed = await Promise.all(returned.map(({ info }) => isClosedPort(info.address, info.ports.lan)))
  return areClosed.length > 0 && areClosed.every(Boolean)
}
