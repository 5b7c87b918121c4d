import type { Catalog, MemberRecord } from '../../catalog/index.js'
import type { ClusterOperator } from '../../cluster/index.js'
import {
  readProblemReport,
  type FleetFacts,
  type HeldReport,
  type ReportTable,
  type ServerReports,
} from '../../fleet/index.js'
import type { FleetSource } from '../../http/index.js'
import type { SnapshotSchedule } from '../../backup/index.js'
import type { RoleDeps } from './role.js'
import { ServerCalls } from './server-calls.js'
import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { failedWritesIn } from '../../lib/fs/failed-writes.js'
import { boolean, number, object, optional } from '../../lib/json/decoders.js'
import { items, RpcMethod, text } from '../../cluster/rpc/index.js'

const heldReport = object({ id: text, age: number, report: readProblemReport })

/** Leaves out the reports that are invalid. */
const heldReports = (value: unknown): readonly HeldReport[] =>
  items(heldReport, Infinity)(value).filter((held): held is HeldReport => held.report !== undefined)

const method = new RpcMethod(
  'fleet/reports',
  object({ withClients: boolean }),
  object({ reports: heldReports, snapshots: optional(object({ age: optional(number) })) }),
)

/**
 * How often a server builds its own problem report, because building it records when each problem was first seen. A
 * client agent needs no such timer, since it builds a report for every heartbeat.
 */
const reportIntervalMs = 5000
/** A server that has only lost its etcd counts as failed, but responds. One that is gone must not delay the status. */
const failedTimeoutMs = 500

interface FleetSources {
  readonly catalog: Catalog
  readonly reports: ReportTable
  readonly snapshots: Pick<SnapshotSchedule, 'isEnabled' | 'ageSeconds'>
  /** Undefined if the servers do not run Raft. */
  readonly operator: Pick<ClusterOperator, 'raft'> | undefined
}

/** Serves this server's problem reports to the other servers, and collects theirs. That needs no leader. */
export function openFleet(deps: RoleDeps, { catalog, reports, snapshots, operator }: FleetSources): FleetSource {
  const { settings, nodeId, problems, clock } = deps
  const reporting = untilClosed(async closed => {
    for (;;) {
      await pause(clock, reportIntervalMs, closed)
      if (closed.aborted) return
      problems.report(clock)
    }
  })
  deps.closers.own('problem reports', reporting)
  const calls = new ServerCalls(deps, catalog)
  const local = (withClients: boolean): ServerReports => {
    const report = problems.report(clock)
    const age = Number.isNaN(snapshots.ageSeconds) ? undefined : snapshots.ageSeconds * 1000
    return {
      reports: [...(report ? [{ id: nodeId, age: 0, report }] : []), ...(withClients ? reports.list() : [])],
      snapshots: snapshots.isEnabled ? { age } : undefined,
    }
  }
  // A server that has started on a failing disk cannot load its catalog, and its report has the reason.
  const hasFailedWrites = (): boolean => failedWritesIn(settings.dataDir).length > 0
  calls.handle(method, request => local(request.withClients), hasFailedWrites)
  const collect = async (withClients: boolean): Promise<Pick<FleetFacts, 'responses' | 'voters'>> => {
    const responses = new Map<string, ServerReports>()
    const request = async ({ info, state }: MemberRecord): Promise<void> => {
      const message = await calls.call(info, method, { withClients }, state === 'failed' ? failedTimeoutMs : undefined)
      responses.set(info.id, message)
    }
    const others = catalog.members.servers().filter(({ info, state }) => info.id !== nodeId && state !== 'left')
    await Promise.allSettled(others.map(request))
    const raft = await operator?.raft({ stale: true })
    return { responses: responses.set(nodeId, local(withClients)), voters: raft?.servers.filter(({ voter }) => voter) }
  }
  // Requests that arrive together share the calls.
  const pending = new Map<boolean, ReturnType<FleetSource>>()
  return withClients => {
    const result = pending.get(withClients) ?? collect(withClients).finally(() => pending.delete(withClients))
    pending.set(withClients, result)
    return result
  }
}
