import { directoryLostCause, explainExit, type ExitCause } from '../logs/exit-cause.js'
import type { ExitDetails } from './events.js'
import type { SupervisorState } from './phases.js'

/**
 * Returns why the supervised etcd process exited, and the supervisor's state with `wasDiskFull` updated for the next
 * exit. Damaged data counts as a mere crash if the disk is full or was full at the previous exit, because etcd can
 * repair a write that a full disk cut off when it next starts with free space.
 */
export function causeOfExit<State extends SupervisorState>(
  current: State,
  { code, signal, lines, isDiskFull, isDirectoryIntact }: ExitDetails,
): { readonly cause: ExitCause; readonly state: State } {
  if (!isDirectoryIntact) return { cause: directoryLostCause, state: current }
  return {
    cause: explainExit(lines, code, signal, isDiskFull || current.wasDiskFull),
    state: { ...current, wasDiskFull: isDiskFull },
  }
}
