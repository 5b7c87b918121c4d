import type { ComponentChildren } from 'preact'
import { linkTo } from '../address.js'
import { useLive } from '../live/live.js'
import { Table } from '../components/table.js'
import { texts } from '../texts.js'
import type { Member, Self } from '../types.js'

const { members: words } = texts

/** An entry of `/v1/operator/autopilot/health`. */
export interface ServerHealth {
  readonly Name: string
  readonly SerfStatus: string
  readonly Healthy: boolean
  readonly Leader: boolean
  readonly LastTerm: number
  readonly LastIndex: number
}

interface NodeCoordinate {
  readonly Node: string
  readonly Coord: { readonly Vec: readonly number[]; readonly Height: number; readonly Adjustment: number }
}

interface MembersProps {
  readonly members: readonly Member[]
  /** `ip:port` of the leader. */
  readonly leader: string
  readonly servers: readonly ServerHealth[]
  /** The members are WAN servers, whose names end with their datacenter. */
  readonly isWan?: boolean
}

/** Returns a member's node name, without the datacenter suffix of WAN names such as `n1.dc2`. */
export function nodeOf({ Name, Tags: { dc = '' } }: Member, isWan: boolean): string {
  return isWan && Name.endsWith(`.${dc}`) ? Name.slice(0, -dc.length - 1) : Name
}

const isServer = ({ Tags }: Member): boolean => Tags.role === 'consul'

/** The cluster's agents, servers first. */
export function Members({ members, leader, servers, isWan = false }: MembersProps) {
  const self = useLive<Self>('/v1/agent/self')
  const places = useLive<readonly NodeCoordinate[]>(isWan ? undefined : '/v1/coordinate/nodes')
  const own = self.state === 'ready' ? self.data.Config : undefined
  const byName = new Map(places.state === 'ready' ? places.data.map(one => [one.Node, one]) : [])
  const here = own && byName.get(own.NodeName)
  const isLeader = (member: Member): boolean =>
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
        const there = byName.get(member.Name)
        return (
          <Row key={member.Name} member={member} own={own} isLeader={isLeader(member)} isWan={isWan}>
            {byName.size > 1 && <td>{here && there && here !== there ? milliseconds(here, there) : ''}</td>}
          </Row>
        )
      })}
    </Table>
  )
}

interface RowProps {
  readonly member: Member
  readonly own: Self['Config'] | undefined
  readonly isLeader: boolean
  readonly isWan: boolean
  readonly children: ComponentChildren
}

function Row({ member, own, isLeader, isWan, children }: RowProps) {
  const { dc = '', build = '' } = member.Tags
  // The tag is "API version:muster version".
  const version = build.split(':').findLast(part => part.includes('.'))
  const node = nodeOf(member, isWan)
  const isNear = dc === own?.Datacenter
  return (
    <tr>
      <td>
        <a href={linkTo(['nodes', node], { dc: isNear ? '' : dc })} data-row>
          {node}
        </a>
        {isNear && node === own.NodeName && <span class="tag">{words.thisAgent}</span>}
      </td>
      {isWan && <td>{dc}</td>}
      <td class={member.Status === 4 ? 'critical' : ''}>
        {words.statuses[member.Status]}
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
function milliseconds({ Coord: a }: NodeCoordinate, { Coord: b }: NodeCoordinate): string {
  const apart = Math.hypot(...a.Vec.map((one, at) => one - (b.Vec[at] ?? 0))) + a.Height + b.Height
  const adjusted = apart + a.Adjustment + b.Adjustment
  return `${((adjusted > 0 ? adjusted : apart) * 1000).toFixed(1)} ms`
}
