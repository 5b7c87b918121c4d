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

/** Implements the steps of the state machine. Sets `etcdStop.promise` when etcd starts stopping. */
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
