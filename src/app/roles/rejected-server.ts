import type { JoinFailure, ReadinessSource } from '../../cluster/index.js'

/** A server that the cluster rejects as a member still serves the catalog, but cannot register its own services. */
export const unlessRejected = (source: ReadinessSource, rejection: () => JoinFailure | undefined): ReadinessSource => ({
  lostContact: () => source.lostContact(),
  readiness: async () => {
    const readiness = await source.readiness()
    const { reason, hint = 'see the log of this agent' } = rejection() ?? {}
    if (!readiness.writable || reason === undefined) return readiness
    return { writable: false, serving: true, reason: `this server is not a member: ${reason}`, hint, reachable: [] }
  },
})
