import type { AliasedCheck, AliasSource, AliasState, AliasTarget } from '../../checks/index.js'
import type { Check } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { pause } from '../../lib/async/pause.js'
import { sameData } from '../../lib/data/plain-data.js'
import { sameName } from '../../lib/text/same-name.js'
import { isCheckStatus, type CheckStatus } from '../../model/catalog/health.js'
import type { AliasFailure, HealthReads } from '../api.js'
import type { WatchedHealth } from '../health-state.js'
import type { LocalState } from '../local-state.js'
import type { ContainerPermissions } from '../sources/docker/permissions.js'
import { deniedRead, invalidToken, noData } from './alias-failures.js'
import type { NodeState, WatchNode } from './watch-node.js'

/** The least time between two attempts to read a node, in milliseconds. */
const retryMs = 500
/** An alias that has had no data for this many milliseconds is a problem. */
const maxWaitMs = 30_000

interface AliasSourceDeps {
  /** The name of this node. */
  readonly node: string
  readonly local: Pick<LocalState, 'checks'>
  readonly health: WatchedHealth
  readonly watchNode: WatchNode
  /** Returns the token that syncs a check. */
  readonly tokenOf: (checkId: string) => string
  /** Undefined if ACLs are disabled. */
  readonly containers: ContainerPermissions | undefined
  readonly clock: Clock
}

/** Another node as one token sees it. The checks with that target and token share it. */
interface WatchedNode {
  readonly node: string
  readonly token: string
  readonly checkIds: Set<string>
  readonly stop: AbortController
  /** On the monotonic clock. */
  readonly startedAt: number
  /** Undefined before the first read. The last state stays during an outage. */
  state?: NodeState | 'invalid-token'
}

const keyOf = (node: string, token: string): string => JSON.stringify([node, token])

/**
 * Provides the checks that alias checks mirror: from the local state for this node, and from a watch for other nodes.
 * Includes the target's node checks, since they also remove the target from DNS.
 */
export class AgentAliasSource implements AliasSource {
  readonly #deps: AliasSourceDeps
  readonly #listeners = new Set<() => void>()
  readonly #watched = new Map<string, WatchedNode>()
  readonly #subscription: { close(): void }

  constructor(deps: AliasSourceDeps) {
    this.#deps = deps
    // Ignore output-only changes: they do not affect health, and mutual aliases would notify each other forever.
    this.#subscription = deps.health.subscribe(change => {
      if (change.op !== 'output') this.#notify()
    })
    deps.containers?.onChange(() => {
      this.#notify()
    })
  }

  statusOf(target: AliasTarget, checkId: string): AliasState {
    const { node, health, tokenOf } = this.#deps
    const labelDenial = this.#deps.containers?.aliasDenial(checkId)
    if (labelDenial !== undefined) return labelDenial === 'unknown' ? labelDenial : { error: labelDenial.cause }
    if (target.node === '' || sameName(target.node, node)) return localChecks(health, target.service)
    const token = tokenOf(checkId)
    const watched = this.#watched.get(keyOf(target.node, token)) ?? this.#watch(target.node, token)
    watched.checkIds.add(checkId)
    const { state } = watched
    if (state === undefined) return 'unknown'
    const denial = denialOf(target, state)
    if (denial !== undefined) return { error: denial.cause }
    return state === 'invalid-token' || !hasTarget(state, target) ? 'absent' : remoteChecks(state, target.service)
  }

  onChange(listener: () => void): { close(): void } {
    this.#listeners.add(listener)
    return { close: () => this.#listeners.delete(listener) }
  }

  /** The alias checks that cannot read their target. */
  failures(): readonly AliasFailure[] {
    return [...(this.#deps.containers?.aliasFailures() ?? []), ...this.#watchFailures()]
  }

  close(): void {
    this.#subscription.close()
    this.#listeners.clear()
    for (const { stop } of this.#watched.values()) stop.abort()
  }

  #watchFailures(): readonly AliasFailure[] {
    const now = this.#deps.clock.monotonic()
    return [...this.#watched.values()].flatMap(watched => {
      const { state, checkIds, startedAt } = watched
      return [...checkIds].flatMap(checkId => {
        const target = this.#targetOf(checkId, watched)
        if (target === undefined || (state === undefined && now - startedAt < maxWaitMs)) return []
        const failure = state === undefined ? noData(target.node) : denialOf(target, state)
        return failure === undefined ? [] : { checkId, ...failure }
      })
    })
  }

  #watch(node: string, token: string): WatchedNode {
    const startedAt = this.#deps.clock.monotonic()
    const watched: WatchedNode = { node, token, checkIds: new Set(), stop: new AbortController(), startedAt }
    this.#watched.set(keyOf(node, token), watched)
    void this.#follow(watched)
    return watched
  }

  /** Watches a node for as long as a check needs it. */
  async #follow(watched: WatchedNode): Promise<void> {
    const { watchNode, clock } = this.#deps
    const { node, token, checkIds } = watched
    const { signal } = watched.stop
    const onState = (state: NodeState | 'invalid-token'): void => {
      if (sameData(state, watched.state)) return
      watched.state = state
      this.#notify()
    }
    do {
      const earliestRetry = clock.monotonic() + retryMs
      const hasChanged = await watchNode({ node, token, onState, signal })
      if (!hasChanged) await pause(clock, Math.max(earliestRetry - clock.monotonic(), 0), signal)
      const outdated = [...checkIds].filter(id => this.#targetOf(id, watched) === undefined)
      for (const id of outdated) checkIds.delete(id)
      // A check whose token has changed needs another watch.
      if (outdated.length > 0) this.#notify()
    } while (checkIds.size > 0 && !signal.aborted)
    this.#watched.delete(keyOf(node, token))
  }

  /** Returns the target of a check, unless the check no longer uses this watch. */
  #targetOf(checkId: string, { node, token }: WatchedNode): AliasTarget | undefined {
    if (this.#deps.containers?.aliasDenial(checkId) !== undefined) return undefined
    const kind = this.#deps.local.checks().get(checkId)?.definition?.kind
    return kind?.type === 'alias' && kind.node === node && this.#deps.tokenOf(checkId) === token ? kind : undefined
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener()
  }
}

function localChecks(local: HealthReads, service: string): AliasState {
  const ofNode = local.checksOfService('')
  if (service === '') return ofNode
  return local.services().has(service) ? [...local.checksOfService(service), ...ofNode] : 'absent'
}

const hasTarget = ({ node, services }: NodeState, { service }: AliasTarget): boolean =>
  node !== undefined && (service === '' || services.some(({ id }) => id === service))

/** A target that is missing from a filtered result may exist. */
function denialOf(target: AliasTarget, state: NodeState | 'invalid-token'): Omit<AliasFailure, 'checkId'> | undefined {
  if (state === 'invalid-token') return invalidToken(target.node)
  return state.leftOut === true && !hasTarget(state, target) ? deniedRead(target, state) : undefined
}

const remoteChecks = ({ checks }: NodeState, service: string): readonly AliasedCheck[] =>
  checks.filter(check => check.serviceId === '' || check.serviceId === service).map(toAliasedCheck)

const toAliasedCheck = (check: Check): AliasedCheck => ({
  name: check.name,
  status: normalizeStatus(check.status),
  output: check.output,
})

/**
 * External registrations may have any status. An unknown one removes the service from DNS, so it counts as critical.
 */
const normalizeStatus = (status: string): CheckStatus => (isCheckStatus(status) ? status : 'critical')
