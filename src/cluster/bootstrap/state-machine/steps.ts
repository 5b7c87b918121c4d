import { MusterError, errorMessage } from '../../../lib/errors.js'
import { DeduplicatingLog } from '../../../lib/telemetry/index.js'
import type { EffectDeps } from './effect-deps.js'
import type { MemberContext } from '../member-context.js'
import { deleteRecoveryFile } from '../recovery/recovery-request.js'
import type { Effects } from './runner.js'

type Steps = Effects['steps']
type LogSteps = Pick<Steps, 'log' | 'log-failure' | 'forget-failures'>
type RecordSteps = Pick<
  Steps,
  'record' | 'record-membership' | 'reset-search' | 'delete-recovery-file' | 'tell-addresses' | 'finish-import'
>
type EndSteps = Pick<Steps, 'open-store' | 'refuse-store' | 'abort' | 'begin-stop' | 'answer'>

/** Implements the steps of the state machine. Sets `etcdStop.promise` when etcd starts stopping. */
export const stepEffects = (deps: EffectDeps, stop: { begun: Promise<void> }): Steps => ({
  ...logSteps(deps.life),
  ...recordSteps(deps),
  ...endSteps(deps, stop),
})

function logSteps({ log, clock }: MemberContext): LogSteps {
  const failures = new DeduplicatingLog(log, clock)
  return {
    'log': ({ level, message, fields }) => {
      log[level](message, fields)
    },
    'log-failure': ({ phase, error }) => {
      failures.tell('warn', 'failed to join or maintain Raft membership; retrying', errorMessage(error), {
        phase,
        error: errorMessage(error),
        hint: error instanceof MusterError ? error.hint : undefined,
      })
    },
    'forget-failures': () => {
      failures.over()
    },
  }
}

function recordSteps({ life, search, announceAddresses }: EffectDeps): RecordSteps {
  const { record, process, log, previous } = life
  return {
    'record': ({ change }) => {
      record.set(change)
    },
    'record-membership': ({ cluster }) => {
      record.set({ cluster, peerUrl: process.peerUrl, entering: undefined, removed: undefined })
    },
    'reset-search': () => {
      search.begin()
    },
    'delete-recovery-file': () => {
      deleteRecoveryFile(life)
    },
    'tell-addresses': announceAddresses,
    'finish-import': () => {
      if (record.facts.founding.decided !== true) return
      try {
        previous?.imported()
      } catch (error) {
        log.error('failed to move the single-server store aside', { error: errorMessage(error) })
      }
    },
  }
}

function endSteps({ life, group, store, waiting }: EffectDeps, stop: { begun: Promise<void> }): EndSteps {
  const { member, process } = life
  return {
    'open-store': () => {
      store.open()
    },
    'refuse-store': () => {
      store.refuse()
    },
    'abort': () => {
      group.close()
    },
    'begin-stop': () => {
      member.stop()
      stop.begun = process.stop()
      // Avoid an unhandled rejection: the `stop-etcd` job awaits this later.
      stop.begun.catch(() => undefined)
    },
    'answer': ({ to, error }) => {
      const waiter = waiting[to]
      if (error === undefined) waiter?.resolve(undefined)
      else waiter?.reject(error)
    },
  }
}
