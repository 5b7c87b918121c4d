import { milliseconds, type Duration } from '../lib/time/duration.js'

/*
 * Every duration that failure detection depends on, in milliseconds. Most are derived from the lease: the time for
 * which a member counts as alive without a heartbeat. docs/architecture.md explains how they relate, and a test
 * asserts it.
 */

const shortestLeaseMs = 8000
/** Up to this many members, the cost of heartbeats is negligible. */
export const smallClusterSize = 128

/** Returns the lease for a cluster size. It grows with each doubling, to limit the heartbeat load on the servers. */
export const memberTtl = (members: number): Duration =>
  milliseconds(shortestLeaseMs * (1 + Math.max(0, Math.ceil(Math.log2(members / smallClusterSize)))))

/** Maximum jitter as a fraction of the heartbeat interval. */
export const heartbeatJitter = 0.1

/** An eighth of the shortest lease. The durations that do not grow with the cluster are multiples of it. */
const step = shortestLeaseMs / 8

/** The durations that are the same in every cluster. */
export const fixedTimings = {
  /** The last part of a lease, in which the liveness marker is gone and the servers probe the member. */
  suspicionMs: 2 * step,
  /** Timeouts of three nested RPCs: the leader's to a server, that server's to a witness, and the probe itself. */
  investigateMs: 1.8 * step,
  witnessMs: 1.6 * step,
  probeMs: 1.4 * step,
  /** How often a server checks that a quorum responds. */
  quorumProbeMs: step,
  /** After this long without a quorum, a server's data is stale: it reports an age, and its agents move. */
  staleAfterMs: 2 * step,
  /**
   * After this long without a quorum, a server is no longer ready. This is later than `staleAfterMs`, because probes
   * and alerts act on readiness.
   */
  unreadyAfterMs: 4 * step,
  /** How often a server checks its own etcd, and how long that etcd or another server may take to respond. */
  etcdProbeMs: 0.5 * step,
  etcdTimeoutMs: 0.7 * step,
  /** How long a server may be silent before autopilot counts it as failed. */
  serverFailedMs: 15 * step,
  /**
   * When a silent connection is pinged: `request` after it has sent a request, and otherwise `input` after it last
   * received anything.
   */
  pingAfterMs: { request: 0.5 * step, input: 15 * step },
  /** After a restart of all servers, how long an agent waits for the first one before it connects to the others. */
  restartWaitMs: 5 * step,
  minBackoffMs: 0.1 * step,
  /** When an agent returns to its preferred server. The time is random, so that agents return one by one. */
  returnMs: { min: 30 * step, max: 120 * step },
  /** Between datacenters: the ping interval, its timeout, and the delay after a failed one. */
  wanPingMs: 5 * step,
  wanPingTimeoutMs: 3 * step,
  wanPingRetryMs: step,
} as const

/** The catalog and the configuration need this limit too, and cannot import this folder. */
export { maxAbsenceMs } from '../model/catalog/health.js'

/** How long failures are held while the servers reach no client agent, because the servers may be the ones cut off. */
export const maxIsolationHoldMs = 60_000

/** How long an agent's address must be gone before the agent chooses another, and before its node fails. */
export const lostAddressMs = { choose: 2 * step, fail: 8 * step }

/** For the nodes of a restored snapshot. */
export const awaitedNodeMs = {
  /** The interval of the probes. */
  probe: 2 * step,
  /** A port must refuse connections for this long, since an agent cannot announce its restart while no server runs. */
  portClosed: 6 * step,
  /** After a restart, a server waits at least this long for a node, because the time of day may have jumped. */
  minWait: 60 * step,
}

/**
 * When a server counts as overloaded. `late`: the delay of one timer, at which heartbeats and probes start to time out.
 * `lag`: the average delay of its timers. `accept`: how long connections have been waiting to be accepted.
 */
export const overloadMs = { late: 500, lag: 60, accept: 250 }

/** Bounds on the time for which the callers of a busy server hold back the work that can wait. */
export const busyRetryMs = { min: 250, max: 2000 }

/** The durations that grow with the cluster. */
export interface Timings {
  readonly leaseMs: number
  /** Whether the cluster has more than {@link smallClusterSize} members, so that its agents can overload a server. */
  readonly isLargeCluster: boolean
  /** The heartbeat interval, which tolerates two lost heartbeats. */
  readonly heartbeatMs: Duration
  /** How long a liveness marker lasts without a heartbeat. */
  readonly markerMs: Duration
  /** The TTL of the store lease that a server's agents share. It gives them time to move if that server stops. */
  readonly groupLeaseMs: Duration
  /** How often the server renews that lease. */
  readonly renewalMs: number
  /**
   * How long after renewing the group lease a server accepts heartbeats. It must then renew the lease again, which
   * fails if the server is partitioned.
   */
  readonly renewalValidMs: number
  /** How long after an overload the silence of an agent is excused. */
  readonly overloadHoldMs: number
  /** The interval of the status lines of a view stream. */
  readonly statusMs: number
  /** What agents add to their timeouts and retry delays, because thousands may arrive at once; 0 in a small cluster. */
  readonly slackMs: number
  /** The time within which an agent leaves a server that is silent or stale. */
  readonly failoverMs: number
  /** How often an agent checks its server. */
  readonly checkMs: number
  /** How long a server may take to respond to that check, or be silent, before it counts as slow. */
  readonly slowMs: number
  /** How long a search for a current server waits for one before it also checks the next. */
  readonly hedgeMs: number
  /** The timeout of TCP's handshake. */
  readonly connectMs: number
  /** While no server is usable, the shortest interval of the checks that waiting requests can cause. */
  readonly recheckMs: number
  readonly heartbeatTimeoutMs: number
  /** The longest backoff. */
  readonly maxBackoffMs: number
  /** How long an agent holds back the work that can wait while its server is busy. */
  readonly deferMs: number
  /** How long an agent waits for a server that is busy or starting before it also connects to the others. */
  readonly recoveryWaitMs: number
  /** How long heartbeats fail before an agent queries other agents for servers. */
  readonly searchMs: number
  /** How long a new connection may wait in a peer's accept queue. */
  readonly patienceMs: number
  /** How long a silent peer retains its connections, as long as its host accepts new ones. */
  readonly silenceMs: number
}

export function timings(leaseMs: number): Timings {
  const slackMs = Math.max(0, leaseMs - shortestLeaseMs) / 8
  const slowMs = 1.5 * step + slackMs
  const failoverMs = leaseMs / 2
  return {
    leaseMs,
    isLargeCluster: leaseMs > shortestLeaseMs,
    heartbeatMs: milliseconds(leaseMs / 3),
    markerMs: milliseconds(leaseMs - fixedTimings.suspicionMs),
    groupLeaseMs: milliseconds(1.25 * leaseMs - fixedTimings.suspicionMs),
    renewalMs: leaseMs / 8,
    renewalValidMs: leaseMs / 4,
    overloadHoldMs: leaseMs / 2,
    statusMs: leaseMs / 8,
    slackMs,
    failoverMs,
    // The part of `failoverMs` that remains after a check has timed out and another server has responded.
    checkMs: failoverMs - slowMs - 1.5 * step,
    slowMs,
    hedgeMs: 0.2 * step + slackMs / 2,
    connectMs: 3 * (step + slackMs),
    recheckMs: leaseMs / 8,
    heartbeatTimeoutMs: 2.5 * step + slackMs,
    maxBackoffMs: leaseMs / 3,
    deferMs: leaseMs / 4,
    recoveryWaitMs: 4 * slackMs,
    searchMs: failoverMs + 8 * slackMs,
    patienceMs: leaseMs + 12 * step,
    silenceMs: leaseMs + 52 * step,
  }
}

/** The timings of a small cluster, which also apply while the size of the cluster is unknown. */
export const shortestTimings = timings(shortestLeaseMs)

/** Returns the timings for a cluster size. */
export const timingsOf = (members: number): Timings => timings(memberTtl(members))

/**
 * Returns the delay after consecutive failures. It is fully random, so that agents that failed together drift apart.
 * @param random in [0, 1)
 */
export function backoffMs({ slackMs, maxBackoffMs }: Timings, failures: number, random: number): number {
  const min = fixedTimings.minBackoffMs
  return min + random * (Math.min(maxBackoffMs, (min + slackMs) * 2 ** failures) - min)
}
