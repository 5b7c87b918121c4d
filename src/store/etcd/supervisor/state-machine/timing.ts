/**
 * Intervals between status queries to etcd. `starting`: while it does not serve clients. `settling`: while its cluster
 * has no leader or stores an outdated member address. `settled`: otherwise.
 */
export const pollIntervalMs = { starting: 50, settling: 300, settled: 2000 } as const

/**
 * Restart backoff after a crash: the initial delay, the maximum delay (also used if spawning fails), and the uptime
 * after which the backoff resets.
 */
export const backOff = { firstMs: 100, maxMs: 10_000, resetAfterMs: 60_000 } as const

/** The delay between the attempts to start etcd on a disk that fails. */
export const diskRetryMs = 5000

/** How long etcd has to start serving clients after it has applied a snapshot. */
export const afterSnapshotMs = 100

/** Timeout for one probe of etcd, including the last one before it is stopped. */
export const probeTimeoutMs = 1000

/**
 * Grace period before etcd is killed. A successful leadership transfer takes less than one election timeout, but if all
 * servers stop together etcd would wait nearly 7 s for one. Killing it is safe, since acknowledged writes are on disk.
 */
export const stopTimeoutMs = 3000
