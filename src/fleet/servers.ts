import type { AclAuthorizer } from '../model/acl/access.js'
import { damagedTag } from '../model/catalog/health.js'
import type { BackupsStatus, ServersStatus, UnhealthyServer } from '../model/fleet-status.js'
import { absentSince, canSeeAgent, timeText, type FleetFacts } from './facts.js'

/** The names of the servers by node ID. A failed server counts even after autopilot has removed it from Raft. */
function serversOf({ catalog, voters = [] }: FleetFacts): ReadonlyMap<string, string> {
  const members = catalog.members.servers().filter(({ state }) => state !== 'left')
  return new Map([
    ...voters.map(({ id, node }) => [id, node] as const),
    ...members.map(({ info }) => [info.id, info.name] as const),
  ])
}

export function serversStatus(facts: FleetFacts, authorizer: AclAuthorizer): ServersStatus {
  const servers = serversOf(facts)
  const unhealthy = new Map<string, UnhealthyServer>()
  for (const [id, name] of servers) {
    const Status = statusOf(facts, id)
    const member = facts.catalog.members.get(id)
    const Node = canSeeAgent(authorizer, name) ? name : 'a server'
    if (Status !== undefined) unhealthy.set(id, { Node, Status, Since: timeText(member && absentSince(facts, member)) })
  }
  const voters = facts.voters?.map(({ id }) => id) ?? [...servers.keys()]
  const quorum = facts.voters === undefined ? 1 : Math.floor(voters.length / 2) + 1
  return {
    Total: servers.size,
    Healthy: servers.size - unhealthy.size,
    // A server with damaged data still votes.
    FailureTolerance: voters.filter(id => [undefined, 'damaged'].includes(unhealthy.get(id)?.Status)).length - quorum,
    Unhealthy: [...unhealthy.values()],
  }
}

/** Returns undefined for a healthy server. */
function statusOf({ catalog, responses }: FleetFacts, id: string): UnhealthyServer['Status'] | undefined {
  const member = catalog.members.get(id)
  if (member?.state === 'failed') return 'failed'
  if (!responses.has(id)) return member?.absence?.reason === 'restarting' ? 'restarting' : 'unresponsive'
  if (member !== undefined && damagedTag in member.tags) return 'damaged'
  const own = responses.get(id)?.reports.find(held => held.id === id)
  const codes = own?.report.problems.map(({ code }) => code) ?? []
  if (codes.includes('store-unwritable')) return 'store-unwritable'
  return codes.includes('no-leader') ? 'no-leader' : undefined
}

/** Like the metric of a snapshot's age, this requires agent:read on the server. */
export function backupsStatus(facts: FleetFacts, authorizer: AclAuthorizer): BackupsStatus {
  const responses = [...serversOf(facts)].map(([id, name]) =>
    authorizer.allows('agent', 'read', name) ? facts.responses.get(id) : undefined,
  )
  const ages = responses.flatMap(response => (response?.snapshots ? (response.snapshots.age ?? Infinity) : []))
  if (ages.length > 0) return { State: 'scheduled', LastSnapshot: timeText(facts.now - Math.min(...ages)) }
  return { State: responses.includes(undefined) ? 'unknown' : 'unscheduled' }
}
