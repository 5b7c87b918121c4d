import {
  directoryLostCause,
  explainExit,
  failedToJoin,
  mayBeReadError,
  unreadableCause,
  type ExitCause,
} from '../logs/exit-cause.js'
import type { ExitDetails } from './events.js'
import type { SupervisorState } from './phases.js'

/**
 * Returns why the supervised etcd process exited, and the supervisor's state for the next
 * exit. Damaged data counts as a mere crash if the disk is full or was full at the previous exit, because etcd can
 * repair a write that a full disk cut off when it next starts with free space. Damage that may be a failed read
 * counts only when it is repeated.
 */
export function causeOfExit<State extends SupervisorState>(
  current: State,
  { code, signal, lines, isDiskFull, isDirectoryIntact }: ExitDetails,
): { readonly cause: ExitCause; readonly state: State } {
  if (!isDirectoryIntact) return { cause: directoryLostCause, state: current }
  const { phase } = current
  if ((phase.kind !== 'booting' || phase.isRestart) && failedToJoin(lines))
    return { cause: { ...unreadableCause, reason: 'it cannot list the folder of its WAL' }, state: current }
  const cause = explainExit(lines, code, signal, isDiskFull || current.wasDiskFull)
  const wasUnreadable = cause.kind === 'damaged' && mayBeReadError(lines)
  const state = { ...current, wasDiskFull: isDiskFull, wasUnreadable }
  return { cause: wasUnreadable && !current.wasUnreadable ? unreadableCause : cause, state }
}
