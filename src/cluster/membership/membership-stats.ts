import { raftAddress } from '../addresses.js'
import { configurationText } from '../bootstrap/raft/raft-stats.js'
import type { Membership } from '../types.js'
import { memberCounts } from '../member-entries.js'
import type { MembershipOptions } from './types.js'

/**
 * Consul 1.10's protocol versions, for tools that read them; and statistics that muster does not have, with Consul's
 * initial values.
 */
const raftVersions = {
  protocol_version: '3',
  protocol_version_min: '0',
  protocol_version_max: '3',
  snapshot_version_min: '0',
  snapshot_version_max: '1',
  last_snapshot_index: '0',
  last_snapshot_term: '0',
  latest_configuration_index: '0',
}

/** A single server has been the leader since it started. */
const singleServerTerms = { term: '1', last_log_term: '1' }

/** Returns the cluster sections of `muster info`, using Consul's names where the meaning is the same. */
export async function membershipStats(
  membership: Membership,
  options: MembershipOptions,
): ReturnType<Membership['stats']> {
  const { catalog, formation, expect, store, encrypted } = options
  const self = options.self()
  const leader = membership.leader()
  const isLeader = leader !== '' && leader === raftAddress(self)
  const revision = String(catalog.revision)
  const raft = {
    state: isLeader ? 'Leader' : 'Follower',
    applied_index: revision,
    commit_index: revision,
    last_log_index: revision,
    fsm_pending: '0',
    num_peers: String(Math.max(0, membership.peers().length - 1)),
    ...raftVersions,
    ...(store === 'single-server' && {
      last_contact: '0',
      ...singleServerTerms,
      latest_configuration: configurationText([{ id: self.id, address: raftAddress(self), voter: true }]),
    }),
  }
  return {
    consul: {
      server: 'true',
      bootstrap: String(expect === 1),
      known_datacenters: String(membership.datacenters().length),
      leader: String(isLeader),
      leader_addr: leader,
    },
    raft: { ...raft, ...(await formation?.stats()) },
    serf_lan: {
      ...memberCounts(membership.members()),
      encrypted: String(encrypted),
      member_time: String(catalog.members.topics.all().index),
      event_time: String(catalog.events.topics.all().index),
    },
    serf_wan: { ...memberCounts(membership.wanMembers()), encrypted: String(encrypted) },
  }
}
