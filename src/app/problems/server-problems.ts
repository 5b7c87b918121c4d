import type { Catalog } from '../../catalog/index.js'
import { serverReadiness, type ServerReadinessInput } from '../../cluster/index.js'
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
    const remedy = 'check the connection to that datacenter, and that the replication token has acl = "write"'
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
