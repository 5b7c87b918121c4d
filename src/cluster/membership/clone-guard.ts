import type { CatalogReads } from '../../catalog/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { isSameAgent, nodeIdInUse } from '../../model/catalog/same-agent.js'
import { lanAddress } from '../addresses.js'
import { agentAt } from '../agent-at.js'
import { cloneError } from '../clone-error.js'
import type { RpcClient } from '../rpc/index.js'
import { fixedTimings, timingsOf } from '../timings.js'
import type { AgentInfo } from '../types.js'
import type { Heartbeat } from './membership-messages.js'
import type { Investigator } from './probes/investigator.js'

/*
 * A heartbeat can have a member's node ID but another name or address. If that member has stopped, its machine was
 * renamed or readdressed. If it still runs, the sender is a clone, as from an image that contains the data directory.
 */

export interface CloneGuardDeps {
  readonly catalog: Pick<CatalogReads, 'members'>
  readonly investigate: Investigator['investigate']
  /** An RPC client for any agent. Undefined if this server can reach none. */
  readonly agentRpc: Pick<RpcClient, 'call'> | undefined
  /** When this server started accepting heartbeats, in monotonic milliseconds. */
  readonly respondingSince: () => number
  readonly clock: Clock
}

/**
 * Returns the stopped agent that the sender of a heartbeat replaces, if any.
 * @throws MusterError {@link cloneError}, or CLUSTER_ID_IN_USE while that agent may be running
 */
export async function replacedAgent(
  deps: CloneGuardDeps,
  { info, isClone }: Heartbeat,
): Promise<AgentInfo | undefined> {
  const { catalog, agentRpc, investigate, respondingSince, clock } = deps
  const record = catalog.members.get(info.id)
  if (record === undefined || isSameAgent(record.info, info)) return undefined
  const { info: original, state, absence } = record
  if (state === 'left' || agentRpc === undefined) return original
  // A known clone must not slip in while the original restarts.
  if (isClone === true && state !== 'failed') throw cloneError(info, original)
  if (absence?.reason === 'restarting') {
    if (original.name !== info.name && original.address !== info.address) throw nodeIdInUse(original)
    return original
  }
  // If a firewall blocks the probes, only recent heartbeats show that the original is running.
  const recentMs = 1.25 * timingsOf(catalog.members.count).heartbeatMs
  const hasJustStarted = !original.server && clock.monotonic() - respondingSince() < recentMs
  const findings = state === 'failed' ? undefined : investigate([record], recentMs)
  const responder = await agentAt(agentRpc, lanAddress(original), fixedTimings.probeMs).catch(() => undefined)
  if (responder?.id === info.id) {
    if (isSameAgent(responder, original)) throw cloneError(info, original)
    if (isSameAgent(responder, info)) return original
  }
  const [finding] = (await findings) ?? []
  const mayBeRunning = finding === 'heartbeating' || finding === 'reached' || finding === 'overloaded'
  if (mayBeRunning || (finding !== undefined && hasJustStarted)) throw nodeIdInUse(original)
  return original
}
