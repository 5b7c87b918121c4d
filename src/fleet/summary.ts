// The sentences that the command and the web UI both show.
import { shortAge } from '../lib/time/short-age.js'
import type { FleetStatus, UnhealthyServer } from '../model/fleet-status.js'
import type { StatusQuery } from './selection.js'

type StatusParts = Omit<FleetStatus, 'State' | 'Summary'>

const maxVersions = 4

export const summaryOf = (status: StatusParts, { revision, nodes }: StatusQuery): FleetStatus['Summary'] => ({
  ...((revision ?? status.Revisions[0]) !== undefined && { Revision: revisionText(status, revision) }),
  Servers: serversText(status),
  Agents: agentsText(status),
  Files: filesText(status),
  Services: `${nodes.length > 0 ? 'on the selected nodes, ' : ''}${servicesText(status)}`,
  Backups: backupsText(status),
})

const is = (number: number): string => (number === 1 ? 'is' : 'are')

/** @param wanted the revision that the agents should run */
function revisionText({ Revisions, Agents: { Alive, Failed } }: StatusParts, wanted: string | undefined): string {
  const revisions = wanted === undefined ? [...new Set(Revisions.map(({ Revision }) => Revision))] : [wanted]
  const parts = revisions.slice(0, maxVersions).map((revision, index) => {
    const { size } = new Set(Revisions.flatMap(({ Revision, Nodes }) => (Revision === revision ? Nodes : [])))
    if (index === 0) return `${size} of ${Alive + Failed} agents run ${revision}`
    return `${size} ${size === 1 ? 'runs' : 'run'} ${revision}`
  })
  return parts.join(', ') + (revisions.length > maxVersions ? ', ...' : '')
}

const serverTexts: Readonly<Record<UnhealthyServer['Status'], string>> = {
  'failed': 'failed',
  'restarting': 'stopped for a restart',
  'unresponsive': 'does not respond',
  'no-leader': 'has no leader',
  'store-unwritable': 'cannot write to its store',
  'damaged': 'has damaged data',
}

function serversText({ Servers: { Total, Healthy, FailureTolerance, Unhealthy }, Time }: StatusParts): string {
  if (Total === 1 && Healthy === 1) return 'the only server is healthy'
  const more = Healthy < Total ? ' more' : ''
  const margin =
    FailureTolerance === 0 ? `one${more} failure stops writes` : `${FailureTolerance}${more} can fail without an outage`
  const each = Unhealthy.map(({ Node, Status, Since }) => {
    const hasAge = Since !== undefined && (Status === 'failed' || Status === 'restarting')
    return ` ${Node === 'a server' ? 'A server' : Node} ${serverTexts[Status]}${hasAge ? ` ${shortAge(Since, Time)} ago` : ''}.`
  })
  return `${Healthy} of ${Total} ${is(Healthy)} healthy; ${FailureTolerance < 0 ? 'that is too few for writes' : margin}.${each.join('')}`
}

function agentsText({ Agents: { Alive, Failed, Left, Versions }, Servers, Filtered }: StatusParts): string {
  if (Alive + Failed === 0) return Filtered ? 'unknown, because the token may not read any node' : 'none'
  const versions = Versions.slice(0, maxVersions).map(
    ({ Version, Count }) => `${Count} ${Count === 1 ? 'runs' : 'run'} ${Version}`,
  )
  if (Versions.length > maxVersions) versions.push('the others run other versions')
  const last = versions.pop()
  const list = last === undefined ? '' : ` ${versions.length > 0 ? `${versions.join(', ')}, and ` : ''}${last}.`
  const others = `${Failed > 0 ? `, ${Failed} failed` : ''}${Left.length > 0 ? `, ${Left.length} left` : ''}`
  // Recording that an agent has failed is a write.
  return `${Alive} alive${others}${Servers.FailureTolerance < 0 ? ' when writes stopped' : ''}.${list}`
}

function filesText({ Agents: { Alive, Failed, Reporting, Differing }, Filtered }: StatusParts): string {
  const unknown = Alive + Failed - Reporting
  if (Reporting === 0) return 'unknown'
  if (Differing > 0)
    return Differing === 1
      ? '1 agent does not run what its files say'
      : `${Differing} agents do not run what their files say`
  if (unknown === 0) return `${Filtered ? 'as far as the token may read, ' : ''}every agent runs what its files say`
  const known = Reporting === 1 ? '1 agent runs what its files say' : `${Reporting} agents run what their files say`
  return `${known}, and ${unknown} ${is(unknown)} unknown`
}

function servicesText({ Services: { Total, Down, Degraded, Maintenance }, Servers, Filtered }: StatusParts): string {
  if (Total === 0) return Filtered ? 'none that the token may read' : 'none are registered'
  const parts = Object.entries({ 'down': Down, 'degraded': Degraded, 'in maintenance': Maintenance })
    .filter(([, number]) => number > 0)
    .map(([state, number]) => `${number} ${is(number)} ${state}`)
  if (parts.length === 0 && Servers.FailureTolerance < 0) return 'all were healthy when writes stopped'
  return parts.join(', ') || (Filtered ? 'all that the token may read are healthy' : 'all are healthy')
}

function backupsText({ Backups: { State, LastSnapshot }, Time }: StatusParts): string {
  if (State !== 'scheduled') return State === 'unknown' ? State : 'no server schedules snapshots'
  return LastSnapshot === undefined
    ? 'no snapshot has been saved yet'
    : `the last snapshot is ${shortAge(LastSnapshot, Time)} old`
}
