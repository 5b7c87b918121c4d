import type { AliasedCheck, AliasSource } from '../../checks/index.js'
import { exactNode, type CatalogReads, type Check } from '../../catalog/index.js'
import { isCheckStatus, type CheckStatus } from '../../catalog/model/health.js'
import { sameName } from '../../lib/text/same-name.js'
import type { LocalState } from '../local-state.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'

/** Timeout of each blocking wait on another node, in milliseconds. */
const waitFor = 600_000
/** Milliseconds to pause after a wait without a change: waits return at once on a closed catalog. */
const closedPause = 100

/**
 * Provides the checks that alias checks mirror: from the local state for this node, and from the catalog for other
 * nodes. Includes the target's node checks, since they also remove the target from DNS.
 */
export function aliasSource(
  node: string,
  local: LocalState,
  catalog: CatalogReads,
  clock: Clock,
): AliasSource & { close(): void } {
  const listeners = new Set<() => void>()
  /** Watched remote nodes, each with the controller that cancels its watch. */
  const watched = new Map<string, AbortController>()
  const wake = (): void => {
    for (const run of [...listeners]) run()
  }
  // Ignore output-only changes: they do not affect health, and mutual aliases would notify each other forever.
  const subscription = local.subscribe(change => {
    if (change.what !== 'output') wake()
  })

  const follow = async (name: string): Promise<void> => {
    const stop = new AbortController()
    watched.set(name, stop)
    while (!stop.signal.aborted) {
      const topic = catalog.nodes.topics.one(name)
      const { index } = topic
      if (!(await catalog.wait(topic, index, waitFor, stop.signal))) await pause(clock, closedPause, stop.signal)
      if (topic.index !== index) wake()
    }
  }
  const stopFollowing = (): void => {
    for (const stop of watched.values()) stop.abort()
    watched.clear()
  }

  return {
    statusOf: alias => {
      if (alias.node === '' || sameName(alias.node, node)) return ofThisNode(local, alias.service)
      if (!watched.has(alias.node)) void follow(alias.node)
      return ofOtherNode(catalog, alias.node, alias.service)
    },
    onChange: run => {
      listeners.add(run)
      return {
        close: () => {
          listeners.delete(run)
          if (listeners.size === 0) stopFollowing()
        },
      }
    },
    close: () => {
      subscription.close()
      listeners.clear()
      stopFollowing()
    },
  }
}

function ofThisNode(local: LocalState, service: string): readonly AliasedCheck[] | 'absent' {
  const ofNode = local.checksOfService('')
  if (service === '') return ofNode
  return local.services().has(service) ? [...local.checksOfService(service), ...ofNode] : 'absent'
}

function ofOtherNode(catalog: CatalogReads, node: string, service: string): readonly AliasedCheck[] | 'absent' {
  const found = exactNode(catalog, node)
  if (found === undefined) return 'absent'
  if (service !== '' && catalog.services.get(found.node, service) === undefined) return 'absent'
  return catalog.checks
    .ofNode(found.node)
    .filter(check => check.serviceId === '' || check.serviceId === service)
    .map(aliased)
}

const aliased = (check: Check): AliasedCheck => ({
  name: check.name,
  status: known(check.status),
  output: check.output,
})

/**
 * External registrations may have any status. An unknown one removes the service from DNS, so it counts as critical.
 */
const known = (status: string): CheckStatus => (isCheckStatus(status) ? status : 'critical')
