// The synchronous side effects ("steps") of the cluster formation state machine, which takes a server through
// bootstrapping, joining and leaving an etcd cluster. state-machine.ts chooses the steps, and action.ts defines each.

import { MusterError, errorMessage } from '../../../lib/errors.js'
import { DeduplicatingLog } from '../../../lib/telemetry/index.js'
import type { EffectDeps } from './effect-deps.js'
import type { MemberContext } from '../member-context.js'
import { deleteRecoveryFile } from '../recovery/recovery-request.js'
import type { Effects } from './runner.js'

type StepEffects = Effects['steps']
type LogSteps = Pick<StepEffects, 'log' | 'log-failure' | 'reset-failure-log'>
type RecordSteps = Pick<
  StepEffects,
  'record' | 'record-membership' | 'reset-search' | 'delete-recovery-file' | 'update-peer-addresses' | 'finish-import'
>
type LifecycleSteps = Pick<StepEffects, 'open-store' | 'reject-store' | 'abort' | 'request-etcd-stop' | 'settle'>

/**
 * Returns the function for each step. `etcdStop` is shared with the asynchronous `stop-etcd` job (jobs.ts): the
 * `request-etcd-stop` step stores the promise of etcd's shutdown there, and the job awaits it.
 */
export const stepEffects = (deps: EffectDeps, etcdStop: { promise: Promise<void> }): StepEffects => ({
  ...logSteps(deps.context),
  ...recordSteps(deps),
  ...lifecycleSteps(deps, etcdStop),
})

function logSteps({ log, clock }: MemberContext): LogSteps {
  const failures = new DeduplicatingLog(log, clock)
  return {
    'log': ({ level, message, fields }) => {
      log[level](message, fields)
    },
    'log-failure': ({ phase, error }) => {
      failures.log('warn', 'failed to join or maintain Raft membership; retrying', errorMessage(error), {
        phase,
        error: errorMessage(error),
        hint: error instanceof MusterError ? error.hint : undefined,
      })
    },
    'reset-failure-log': () => {
      failures.reset()
    },
  }
}

/**
 * The steps that write or apply what the server persists. `record` is `servers.json`: the server's cluster ID, its vote
 * for the server that bootstraps the cluster, and its known servers.
 */
function recordSteps({ context, search, updatePeerAddresses }: EffectDeps): RecordSteps {
  const { record, process, log, previous } = context
  return {
    'record': ({ change }) => {
      record.set(change)
    },
    'record-membership': ({ cluster }) => {
      record.set({ cluster, peerUrl: process.peerUrl, joining: undefined, removed: undefined })
    },
    'reset-search': () => {
      search.reset()
    },
    'delete-recovery-file': () => {
      deleteRecoveryFile(context)
    },
    'update-peer-addresses': updatePeerAddresses,
    // Only the server that won the bootstrap election imported the catalog from its time as a single server.
    'finish-import': () => {
      if (record.data.bootstrap.decided !== true) return
      try {
        previous?.imported()
      } catch (error) {
        log.error('failed to move the single-server store aside', { error: errorMessage(error) })
      }
    },
  }
}

/**
 * The steps for startup and shutdown. `store` is the key-value store on the local etcd, `member` polls that etcd, and
 * `pendingCalls` holds the promises that callers of start, leave and close are waiting on.
 */
function lifecycleSteps(
  { context, group, store, pendingCalls }: EffectDeps,
  etcdStop: { promise: Promise<void> },
): LifecycleSteps {
  const { member, process } = context
  return {
    'open-store': () => {
      store.open()
    },
    'reject-store': () => {
      store.rejectWaiters()
    },
    'abort': () => {
      group.close()
    },
    'request-etcd-stop': () => {
      member.stop()
      etcdStop.promise = process.stop()
      // Avoid an unhandled rejection: the `stop-etcd` job awaits this later.
      etcdStop.promise.catch(() => undefined)
    },
    'settle': ({ to, error }) => {
      const waiter = pendingCalls[to]
      if (error === undefined) waiter?.resolve(undefined)
      else waiter?.reject(error)
    },
  }
}
