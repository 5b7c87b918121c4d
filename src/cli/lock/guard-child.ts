import os from 'node:os'
import { deferred } from '../../lib/async/deferred.js'
import type { Child } from '../../lib/process/child.js'
import type { Io } from '../output/io.js'

/** The signals that would end this process, and that are not forwarded to the child. */
const fatalSignals = (['SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGABRT', 'SIGIO', 'SIGPWR'] as const).filter(
  signal => signal in os.constants.signals,
)

/**
 * Starts a child, and keeps it from outliving this process, and so its lock. After a crash there is no time for the
 * grace period, so the child is killed. Once `fatalSignal` has resolved, the caller must stop the child.
 */
export function guardChild(
  start: () => Child,
  io: Pick<Io, 'err'>,
): { child: Child; fatalSignal: Promise<NodeJS.Signals> } {
  const received = deferred<NodeJS.Signals>()
  const kill = (): void => {
    child.signal('SIGKILL')
  }
  const ignoreSuspension = (): void => {
    io.err('muster lock cannot be suspended, because its program would run on without the lock\n')
  }
  process.on('SIGTSTP', ignoreSuspension)
  for (const signal of fatalSignals) process.on(signal, received.resolve)
  const child = start()
  process.on('exit', kill)
  void child.exited.then(() => {
    process.off('exit', kill)
    process.off('SIGTSTP', ignoreSuspension)
    for (const signal of fatalSignals) process.off(signal, received.resolve)
  })
  return { child, fatalSignal: received.promise }
}
