import type { Catalog } from '../../catalog/index.js'
import { serverReadiness, summarizeFailures, type JoinFailure, type ServerReadinessInput } from '../../cluster/index.js'
import type { Clock } from '../../lib/async/clock.js'
import type { EtcdProcess } from '../../store/etcd/supervisor/index.js'
import type { ProblemSource } from './problem-list.js'

/** The fraction of its quota above which etcd counts as nearly full. */
const nearQuota = 0.8

/** Why a server cannot write. */
export const readinessProblems =
  (facts: () => ServerReadinessInput, datacenter: string): ProblemSource =>
  () => {
    const current = facts()
    const readiness = serverReadiness(current)
    if (readiness.writable) return []
    const { reason, hint: remedy, since } = readiness
    const isOnlyFull = serverReadiness({ ...current, isQuotaExhausted: false }).writable
    const cause = [reason, ...(isOnlyFull ? [] : (current.lookupFailures ?? []))].join('; ')
    return [
      { subject: datacenter, cause, remedy, ...(isOnlyFull ? { code: 'etcd-full' } : { code: 'no-leader', since }) },
    ]
  }

/** Why other servers cannot work with this one, although it works itself. */
export const peerProblems =
  (failures: () => readonly JoinFailure[], datacenter: string): ProblemSource =>
  () => {
    const { reason: cause, hint: remedy } = summarizeFailures(failures())
    return cause === '' ? [] : [{ code: 'server-unreachable', subject: datacenter, cause, remedy }]
  }

/** Why the cluster does not accept this server as a member, for example because another node has its name. */
export const rejectionProblems =
  (failure: () => JoinFailure | undefined, nodeName: string): ProblemSource =>
  () => {
    const { reason, hint: remedy = 'see the log of this agent' } = failure() ?? {}
    if (reason === undefined) return []
    return [{ code: 'node-rejected', subject: nodeName, cause: `this server is not a member: ${reason}`, remedy }]
  }

/** The data that a server has moved aside because the cluster had continued without it. */
export const divergedDataProblems =
  (process: Pick<EtcdProcess, 'divergedCopies'>): ProblemSource =>
  () =>
    process.divergedCopies.map(subject => ({
      code: 'data-diverged',
      subject,
      cause:
        "this server's data had diverged from the cluster's, as after a restore from disk copies of different ages, so it was moved aside to rejoin; it has writes that the cluster lacks",
      remedy: 'repeat the writes that are missing, and then delete this directory',
    }))

/** Why a server's own etcd is not running. */
export const etcdProcessProblems =
  (process: Pick<EtcdProcess, 'lastFailure' | 'endpoint'>): ProblemSource =>
  () => {
    const { lastFailure, endpoint: subject } = process
    if (lastFailure === undefined) return []
    const remedy = lastFailure.hint ?? 'see etcd/etcd.log in the data directory'
    return [{ code: 'etcd-unreachable', subject, cause: `etcd is not running: ${lastFailure.reason}`, remedy }]
  }

/** @param size returns the bytes in use, if known */
export const quotaProblems =
  (size: () => number | undefined, quota: number): ProblemSource =>
  () => {
    const usage = (size() ?? 0) / quota
    if (usage <= nearQuota) return []
    const cause = `etcd has used ${Math.round(usage * 100)}% of its quota`
    const remedy = 'delete unused keys, or raise the quota on all servers and restart them one at a time'
    return [{ code: 'etcd-near-quota', subject: 'store.etcd.quota', cause, remedy }]
  }

/** Whether the last round of ACL replication from the primary datacenter failed. */
export const replicationProblems =
  (catalog: Pick<Catalog, 'aclReplication'>, primary: string): ProblemSource =>
  () => {
    const { lastError = 0, lastSuccess = 0, reason = '' } = catalog.aclReplication.get(primary) ?? {}
    if (lastError <= lastSuccess) return []
    const cause = `changes to its ACLs, revocations included, do not arrive here: ${reason}`
    const remedy =
      'check the connection to that datacenter, and that the replication token exists there and has acl = "write"; to replace it, run "muster acl set-agent-token replication TOKEN" on each server here'
    return [{ code: 'acl-replication-failing', subject: primary, cause, remedy }]
  }

/** How long an overload lasts before it is listed, in ms. */
const lastingOverloadMs = 10_000

/** @param overloadedMs returns how long the current overload has lasted */
export const overloadProblems =
  (overloadedMs: () => number, nodeName: string, clock: Clock): ProblemSource =>
  () => {
    const durationMs = overloadedMs()
    if (durationMs < lastingOverloadMs) return []
    const cause = 'this server cannot keep up; it defers the work that can wait, and is slow to detect silent agents'
    const remedy = 'give it more CPU, or add servers'
    return [
      { code: 'server-overloaded', subject: nodeName, cause, remedy, since: Math.round(clock.now() - durationMs) },
    ]
  }
