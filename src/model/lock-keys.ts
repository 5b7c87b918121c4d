// The keys of the locks that muster's own commands take. Commands of different releases must agree on them.

/** One lock for all services, since a node has many, and a drain holds it only for a few requests. */
export const drainLockKey = 'muster/drain'

export const deployLockPrefix = 'muster/deploy'

/** Such a lock belongs to this cluster, so its key is never mirrored from Consul. */
export const isOwnLockKey = (key: string): boolean => key === drainLockKey || key === `${deployLockPrefix}/.lock`
