import type { Membership } from './types.js'

/** Wraps a membership: applies `overrides` and delegates everything else to `inner` at call time. */
export const decorateMembership = (inner: Membership, overrides: Partial<Membership>): Membership => ({
  get operator() {
    return inner.operator
  },
  members: () => inner.members(),
  wanMembers: () => inner.wanMembers(),
  servers: () => inner.servers(),
  leader: () => inner.leader(),
  peers: () => inner.peers(),
  datacenters: () => inner.datacenters(),
  stats: () => inner.stats(),
  join: (addresses, wan) => inner.join(addresses, wan),
  forceLeave: (name, prune, token, cause) => inner.forceLeave(name, prune, token, cause),
  start: () => inner.start(),
  leave: () => inner.leave(),
  announceRestart: plan => inner.announceRestart(plan),
  close: () => inner.close(),
  ...overrides,
})
