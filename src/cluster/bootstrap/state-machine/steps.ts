/*
 * Performs the steps of action.ts.
 */

import { MusterError, errorMessage } from '../../../lib/errors.js'
import { DeduplicatingLog } from '../../../lib/telemetry/index.js'
import type { EffectDeps } from './effect-deps.js'
import { joinFailureOf } from '../../join-failure.js'
import type { MemberContext } from '../member-context.js'
import { deleteRecoveryFile } from '../recovery/recovery-request.js'
import { checkFirstMajority } from '../raft/first-majority.js'
import type { Effects } from './runner.js'

type StepEffects = Effects['steps']

/** Returns the function for each step. */
export const stepEffects = (deps: EffectDeps): StepEffects => ({
  ...logSteps(deps.context),
  ...persistenceSteps(deps),
  ...lifecycleSteps(deps),
})

function logSteps({ log, clock, failures: recent, singleServerCatalog }: MemberContext) {
  const failures = new DeduplicatingLog(log, clock)
  return {
    'log': ({ level, message, fields }) => {
      log[level](message, fields)
    },
    'log-failure': ({ phase, error }) => {
      // The error of an import may name a key. The problem `move-failed` shows it to those who may read that.
      if (phase !== 'forming' || singleServerCatalog === undefined) recent.set('job', joinFailureOf(error))
      failures.log('warn', 'failed to join or maintain Raft membership; retrying', errorMessage(error), {
        phase,
        error: errorMessage(error),
        hint: error instanceof MusterError ? error.hint : undefined,
      })
    },
    'reset-failure-log': () => {
      recent.set('job', undefined)
      failures.reset()
    },
  } satisfies Partial<StepEffects>
}

/**
 * The steps that write or apply what the server persists. `record` is `servers.json`: the server's cluster ID, its vote
 * for the server that bootstraps the cluster, and its known servers.
 */
function persistenceSteps({ context, search, updatePeerAddresses }: EffectDeps) {
  const { record, etcdProcess, log, singleServerCatalog } = context
  return {
    'update-record': ({ change }) => {
      record.set(change)
    },
    'persist-membership': ({ cluster }) => {
      record.set({ cluster, peerUrl: etcdProcess.peerUrl, joining: undefined, removed: undefined })
    },
    'reload-bootstrap-vote': () => {
      search.reloadVote()
    },
    'delete-recovery-file': () => {
      deleteRecoveryFile(context)
    },
    'update-peer-addresses': updatePeerAddresses,
    // Only the winner of the bootstrap election (`decided`) imported the catalog from its time as a single server.
    'archive-imported-store': () => {
      if (record.data.bootstrap.decided !== true) return
      try {
        singleServerCatalog?.onImported()
      } catch (error) {
        log.error('failed to move the single-server store aside', { error: errorMessage(error) })
      }
    },
  } satisfies Partial<StepEffects>
}

/**
 * The steps for startup and shutdown. `store` is the key-value store on the local etcd, `member` polls that etcd, and
 * `pendingCalls` holds the promises that callers of start, leave and close are waiting on.
 */
function lifecycleSteps({ context, serverGroup, store, pendingCalls, etcdStop }: EffectDeps) {
  const { member, etcdProcess } = context
  return {
    'open-store': () => {
      if (checkFirstMajority(context)) store.open()
    },
    'reject-store-waiters': () => {
      store.rejectWaiters()
    },
    'abort-job-and-rpcs': () => {
      serverGroup.close()
    },
    'request-etcd-stop': () => {
      member.stop()
      etcdStop.promise = etcdProcess.stop()
      // Avoid an unhandled rejection: the `stop-etcd` job awaits this later.
      etcdStop.promise.catch(() => undefined)
    },
    'complete-call': ({ call, error }) => {
      const waiter = pendingCalls[call]
      if (error === undefined) waiter?.resolve(undefined)
      else waiter?.reject(error)
    },
  } satisfies Partial<StepEffects>
}
