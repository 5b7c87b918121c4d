import type { AliasedCheck, AliasSource } from '../../checks/index.js'
import { exactNode, type CatalogReads, type Check } from '../../catalog/index.js'
import { isCheckStatus, type CheckStatus } from '../../model/catalog/health.js'
import { sameName } from '../../lib/text/same-name.js'
import type { LocalState } from '../local-state.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'

/** Timeout of each blocking wait on another node, in milliseconds. */
const waitTimeoutMs = 600_000
/** Milliseconds to pause after a wait without a change: waits return at once on a closed catalog. */
const closedPauseMs = 100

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
  const notify = (): void => {
    for (const listener of [...listeners]) listener()
  }
  // Ignore output-only changes: they do not affect health, and mutual aliases would notify each other forever.
  const subscription = local.subscribe(change => {
    if (change.op !== 'output') notify()
  })

  const watchNode = async (name: string): Promise<void> => {
    const stop = new AbortController()
    watched.set(name, stop)
    while (!stop.signal.aborted) {
      const topic = catalog.nodes.topics.one(name)
      const { index } = topic
      if (!(await catalog.wait(topic, index, waitTimeoutMs, stop.signal)))
        await pause(clock, closedPauseMs, stop.signal)
      if (topic.index !== index) notify()
    }
  }
  const stopWatching = (): void => {
    for (const stop of watched.values()) stop.abort()
    watched.clear()
  }

  return {
    statusOf: alias => {
      if (alias.node === '' || sameName(alias.node, node)) return localChecks(local, alias.service)
      if (!watched.has(alias.node)) void watchNode(alias.node)
      return remoteChecks(catalog, alias.node, alias.service)
    },
    onChange: listener => {
      listeners.add(listener)
      return {
        close: () => {
          listeners.delete(listener)
          if (listeners.size === 0) stopWatching()
        },
      }
    },
    close: () => {
      subscription.close()
      listeners.clear()
      stopWatching()
    },
  }
}

function localChecks(local: LocalState, service: string): readonly AliasedCheck[] | 'absent' {
  const ofNode = local.checksOfService('')
  if (service === '') return ofNode
  return local.services().has(service) ? [...local.checksOfService(service), ...ofNode] : 'absent'
}

function remoteChecks(catalog: CatalogReads, node: string, service: string): readonly AliasedCheck[] | 'absent' {
  const found = exactNode(catalog, node)
  if (found === undefined) return 'absent'
  if (service !== '' && catalog.services.get(found.node, service) === undefined) return 'absent'
  return catalog.checks
    .ofNode(found.node)
    .filter(check => check.serviceId === '' || check.serviceId === service)
    .map(toAliasedCheck)
}

const toAliasedCheck = (check: Check): AliasedCheck => ({
  name: check.name,
  status: normalizeStatus(check.status),
  output: check.output,
})

/**
 * External registrations may have any status. An unknown one removes the service from DNS, so it counts as critical.
 */
const normalizeStatus = (status: string): CheckStatus => (isCheckStatus(status) ? status : 'critical')
