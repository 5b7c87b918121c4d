import type { MemberRecord } from '../catalog/index.js'
import { compareText } from '../lib/text/text-order.js'
import type { AgentInfo, Member, MemberStatus, ServerInfo } from './types.js'

/*
 * Builds, sorts and counts the entries of the LAN (all agents of a datacenter) and WAN (all servers) member lists.
 */

/** Returns a member's entry in the LAN list, with its cluster port. */
export const lanMember = (info: AgentInfo, tags: Readonly<Record<string, string>>, status: MemberStatus): Member => ({
  name: info.name,
  id: info.id,
  address: info.address,
  port: info.ports.lan,
  status,
  tags,
})

/** Returns a server's entry in the WAN list. */
export const wanMember = (info: AgentInfo, tags: Readonly<Record<string, string>>, status: MemberStatus): Member => ({
  name: `${info.name}.${info.datacenter}`,
  id: info.id,
  address: info.wanAddress,
  port: info.ports.wan,
  status,
  tags,
})

export const byName = (a: Member, b: Member): number => compareText(a.name, b.name) || compareText(a.id, b.id)

/** Picks among records with the same name: a member that has not left, or else the newest record. */
export const preferredRecord = (records: readonly MemberRecord[]): MemberRecord | undefined =>
  [...records].sort((a, b) => Number(a.state === 'left') - Number(b.state === 'left') || b.modified - a.modified)[0]

/** Member counts for the `serf_lan` and `serf_wan` sections of `info`. */
export function memberCounts(members: readonly Member[]): Readonly<Record<string, string>> {
  const count = (status: MemberStatus): string => String(members.filter(one => one.status === status).length)
  return { members: String(members.length), failed: count('failed'), left: count('left') }
}

/** Returns a list containing the agent if it is a server, otherwise an empty list. */
export const asServer = (agent: AgentInfo): readonly ServerInfo[] => (agent.server ? [{ ...agent, server: true }] : [])
