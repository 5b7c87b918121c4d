import type { ComponentChildren } from 'preact'
import type { MemberJson, AgentSelfJson } from '../../model/api/agent.js'
import type { NodeCoordinateJson } from '../../model/api/catalog.js'
import type { ServerHealthJson } from '../../model/api/operator.js'
import { linkTo } from '../route.js'
import { useLive } from '../live/live.js'
import { isOutage } from '../live/outage.js'
import { Table } from '../components/table.js'
import { texts } from '../texts.js'

const { members: words } = texts

interface MembersProps {
  readonly members: readonly MemberJson[]
  /** `ip:port` of the leader. */
  readonly leader: string
  readonly servers: readonly ServerHealthJson[]
  /** The members are WAN servers, whose names end with their datacenter. */
  readonly isWan?: boolean
}

/** Returns a member's node name, without the datacenter suffix of WAN names such as `n1.dc2`. */
function nodeOf({ Name, Tags: { dc = '' } }: MemberJson, isWan: boolean): string {
  return isWan && Name.endsWith(`.${dc}`) ? Name.slice(0, -dc.length - 1) : Name
}

const isServer = ({ Tags }: MemberJson): boolean => Tags.role === 'consul'

/** The cluster's agents, servers first. */
export function Members({ members, leader, servers, isWan = false }: MembersProps) {
  const self = useLive<AgentSelfJson>('/v1/agent/self')
  const coordinates = useLive<readonly NodeCoordinateJson[]>(isWan ? undefined : '/v1/coordinate/nodes')
  const selfConfig = self.state === 'ready' ? self.data.Config : undefined
  const byName = new Map(coordinates.state === 'ready' ? coordinates.data.map(one => [one.Node, one]) : [])
  const localCoordinate = selfConfig && byName.get(selfConfig.NodeName)
  const isLeader = (member: MemberJson): boolean =>
    servers.some(({ Name, Leader }) => Leader && Name === member.Name)
    || (isServer(member) && leader === `${member.Addr}:${member.Tags.port ?? ''}`)
  const sorted = members.toSorted((a, b) => Number(isServer(b)) - Number(isServer(a)) || (a.Name < b.Name ? -1 : 1))
  const columns = [words.name, ...(isWan ? [texts.datacenter] : []), words.status, words.role, words.address]
  return (
    <Table
      label={words.table}
      columns={[...columns, words.version]}
      moreHeads={byName.size > 1 && <th title={words.roundTripHint}>{words.roundTrip}</th>}
    >
      {sorted.map(member => {
        const memberCoordinate = byName.get(member.Name)
        return (
          <Row key={member.Name} member={member} selfConfig={selfConfig} isLeader={isLeader(member)} isWan={isWan}>
            {byName.size > 1 && (
              <td>
                {localCoordinate && memberCoordinate && localCoordinate !== memberCoordinate
                  ? milliseconds(localCoordinate, memberCoordinate)
                  : ''}
              </td>
            )}
          </Row>
        )
      })}
    </Table>
  )
}

interface RowProps {
  readonly member: MemberJson
  readonly selfConfig: AgentSelfJson['Config'] | undefined
  readonly isLeader: boolean
  readonly isWan: boolean
  readonly children: ComponentChildren
}

function Row({ member, selfConfig, isLeader, isWan, children }: RowProps) {
  const { dc = '', build = '' } = member.Tags
  // The tag is "API version:muster version".
  const version = build.split(':').findLast(part => part.includes('.'))
  const node = nodeOf(member, isWan)
  const isLocalDatacenter = dc === selfConfig?.Datacenter
  const isSelf = isLocalDatacenter && node === selfConfig.NodeName
  // Only a leader records that a member has failed.
  const isUnknown = isOutage.value && !isSelf && member.Status === 1
  return (
    <tr>
      <td>
        <a href={linkTo(['nodes', node], { dc: isLocalDatacenter ? '' : dc })} data-row>
          {node}
        </a>
        {isSelf && <span class="tag">{words.thisAgent}</span>}
      </td>
      {isWan && <td>{dc}</td>}
      <td class={member.Status === 4 ? 'critical' : ''}>
        {isUnknown ? words.unknown : words.statuses[member.Status]}
        {member.Absence && (
          <span class="tag" title={words.absenceHint}>
            {words.absences[member.Absence.Reason]}
          </span>
        )}
      </td>
      <td>
        {isServer(member) ? words.server : words.client}
        {isLeader && <span class="tag strong">{words.leader}</span>}
      </td>
      <td>
        <code>{member.Addr}</code>
      </td>
      <td>{version}</td>
      {children}
    </tr>
  )
}

/** Formats the estimated round trip time between two nodes. Coordinates are in seconds. */
function milliseconds({ Coord: a }: NodeCoordinateJson, { Coord: b }: NodeCoordinateJson): string {
  const distance = Math.hypot(...a.Vec.map((one, at) => one - (b.Vec[at] ?? 0))) + a.Height + b.Height
  const adjusted = distance + a.Adjustment + b.Adjustment
  return `${((adjusted > 0 ? adjusted : distance) * 1000).toFixed(1)} ms`
}
