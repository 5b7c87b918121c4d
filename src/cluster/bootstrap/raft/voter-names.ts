// An etcd member's name is its server's node ID. But an etcd 3.6 that has joined an early 3.5 lists the voters from
// before its join without names, until each of them restarts.

import type { CatalogReads } from '../../../catalog/index.js'
import type { EtcdAdmin, EtcdMember } from '../../../store/index.js'
import { peerAddress, raftAddress } from '../../addresses.js'
import type { AgentInfo } from '../../types.js'

/**
 * Wraps an etcd admin client (a plain object, since it is spread) so that every voter has a name: the node ID of the
 * first of `servers` that has its address, or else its member ID. A learner that has never started stays without one.
 */
export const withVoterNames = (admin: EtcdAdmin, servers: () => readonly AgentInfo[]): EtcdAdmin => ({
  ...admin,
  members: async linearizable => {
    const members = await admin.members(linearizable)
    return members.map(member => {
      if (member.name !== '' || member.learner) return member
      const addresses = member.peerUrls.map(peerAddress)
      const server = servers().find(
        one => addresses.includes(raftAddress(one)) && !members.some(({ name }) => name === one.id),
      )
      return { ...member, name: server?.id ?? member.id }
    })
  },
})

/** Whether no server is known for a voter, so that {@link withVoterNames} has named it by its member ID. */
export const isUnidentified = ({ id, name }: EtcdMember): boolean => name === id

/** Returns the servers in the catalog. Those that have left come last, since another may have their address now. */
export function serversInCatalog(catalog: CatalogReads | undefined): readonly AgentInfo[] {
  const servers = catalog?.members.all().filter(({ info }) => info.server) ?? []
  const present = servers.filter(({ state }) => state !== 'left')
  const left = servers.filter(({ state }) => state === 'left')
  return [...present, ...left].map(({ info }) => info)
}
