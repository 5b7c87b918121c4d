import type { Absence, AgentInfo } from '../../catalog/index.js'
import type { Cause, CauseSource, Change } from '../../model/changes.js'
import type { Finding } from './probes/suspects.js'

/*
 * Why the state of a member changes, for the change log.
 */

export const heartbeatCause =
  ({ info, isAddressLost }: { readonly info: AgentInfo; readonly isAddressLost?: boolean | undefined }): CauseSource =>
  change => ({
    reason: isAddressLost === true ? `its machine no longer has the address ${info.address}` : arrivalReason(change),
    address: info.address,
  })

function arrivalReason({ Kind, Action, Detail = '' }: Change): string {
  if (Kind === 'session' && !Detail.startsWith('its ')) return 'its machine has rebooted'
  return Action === 'removed' ? 'another agent has taken its name' : 'a heartbeat of its agent arrived'
}

const findings: Readonly<Record<Finding, string>> = {
  dead: 'and no witness reached it',
  closed: 'and its port refuses connections',
  reached: 'although it responds to probes',
  inconclusive: 'and the servers reach no client agent at all',
  overloaded: 'and the servers are too busy to probe it',
  heartbeating: 'although a server receives them now',
}

/** @param silentMs the time since the member's last heartbeat, if it is known */
export function silenceCause(finding: Finding, absence: Absence | undefined, silentMs: number | undefined): Cause {
  const duration = silentMs === undefined ? '' : ` for ${Math.round(silentMs / 1000)} s`
  const silence = absence?.reason === 'restarting' ? 'not back from its restart in time' : `no heartbeat${duration}`
  return { reason: `${silence}, ${findings[finding]}` }
}
