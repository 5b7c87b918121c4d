import { buildTag } from '../version.js'
import type { AgentInfo } from './types.js'

/*
 * The tags that `/v1/agent/members` shows for an agent. They mirror the Serf tags of a Consul agent.
 */

/** The protocol version tags that Consul clients expect. */
const protocolTags = { vsn: '2', vsn_min: '2', vsn_max: '3' } as const

/** Returns a server's tags. `expect` is the number of servers needed to bootstrap, or 0 if unset. */
export const serverTags = (
  { id, datacenter, ports, build, acls }: AgentInfo,
  expect: number,
): Readonly<Record<string, string>> => ({
  role: 'consul',
  dc: datacenter,
  id,
  port: String(ports.raft),
  build: buildTag(build),
  ...(expect === 1 && { bootstrap: '1' }),
  ...(expect > 0 && { expect: String(expect) }),
  acls: acls === true ? '1' : '0',
  segment: '',
  wan_join_port: String(ports.wan),
  ft_fs: '1',
  ft_si: '1',
  raft_vsn: '3',
  ...protocolTags,
})

export const clientTags = ({ id, datacenter, build, acls }: AgentInfo): Readonly<Record<string, string>> => ({
  role: 'node',
  dc: datacenter,
  id,
  build: buildTag(build),
  acls: acls === true ? '1' : '0',
  segment: '',
  ...protocolTags,
})
