import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { InstanceJson } from '../../model/api/catalog.js'
import type { ChangeLogJson } from '../../model/api/changes.js'
import type { ChangeEntry } from '../../model/changes.js'
import { withQuery } from '../api.js'
import { instanceKey } from '../instances.js'
import { datacenter } from '../route.js'
import type { Live } from '../live/live.js'
import { useData } from '../components/use-data.js'
import { texts } from '../texts.js'
import { serviceLog, type Period } from './service-log.js'
import { timeline, type Segment } from './timeline.js'

export interface InstanceHistory {
  readonly window: Period
  readonly segments: readonly Segment[]
  readonly deployments: readonly ChangeEntry[]
}

interface ServiceHistory {
  /** By {@link instanceKey}. An instance is missing until the log has been read for it. */
  readonly byInstance: ReadonlyMap<string, InstanceHistory>
  /** Why the history is incomplete. */
  readonly notes: readonly string[]
}

const maxHistoryEntries = 5000
/** A deployment changes no status, so only this refresh finds it. */
const refreshMs = 30_000
/** The pause between two searches while statuses keep changing. */
const changeDelayMs = 2000

const statusesOf = (instances: readonly InstanceJson[]): string =>
  JSON.stringify(instances.map(one => [instanceKey(one), one.Checks.map(({ CheckID, Status }) => [CheckID, Status])]))

/**
 * Loads the last 24 hours of all instances of a service with one request. The history is computed from the instances
 * as they were before that request, because a status that is newer than the log would seem to have lasted all day.
 */
export function useHistory(service: string, instances: readonly InstanceJson[]): ServiceHistory {
  const query = { service, deployments: 'true', since: '24h', limit: String(maxHistoryEntries), dc: datacenter.value }
  const [requested, setRequested] = useState(instances)
  const response = useData<ChangeLogJson>(withQuery('/v1/changes', query), requested, refreshMs)
  const loaded = useMemo(() => ({ instances: requested, history: historyOf(requested, response) }), [response])
  const latest = useRef(instances)
  latest.current = instances
  const isPending = response.state === 'loading' || loaded.instances !== requested
  const isOutdated = !isPending && statusesOf(requested) !== statusesOf(instances)
  useEffect(() => {
    if (!isOutdated) return
    const timer = setTimeout(() => {
      setRequested(latest.current)
    }, changeDelayMs)
    return () => {
      clearTimeout(timer)
    }
  }, [isOutdated])
  return loaded.history
}

function historyOf(instances: readonly InstanceJson[], response: Live<ChangeLogJson>): ServiceHistory {
  if (response.state === 'loading') return { byInstance: new Map(), notes: [] }
  const data = response.state === 'ready' ? response.data : undefined
  const log = serviceLog(data, Date.now())
  const ofInstance = ({ Node: { Node: node }, Service, Checks: checks }: InstanceJson): InstanceHistory => ({
    window: log.window,
    segments: timeline({ node, id: Service.ID, checks }, log),
    deployments: log.ofNode(node).filter(({ Action }) => Action === 'deployed'),
  })
  return { byInstance: new Map(instances.map(one => [instanceKey(one), ofInstance(one)])), notes: notesOn(data) }
}

function notesOn(data: ChangeLogJson | undefined): readonly string[] {
  if (data === undefined) return [texts.history.unavailable]
  return [
    ...(data.Truncated ? [texts.history.truncated] : []),
    ...(data.Unresponsive.length > 0 ? [texts.changes.unresponsive(data.Unresponsive.join(', '))] : []),
  ]
}
