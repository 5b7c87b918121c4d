import os from 'node:os'
import { deferred } from '../../lib/async/deferred.js'
import type { Child } from '../../lib/process/child.js'
import type { Io } from '../output/io.js'

/** The signals that would end this process, and that are not forwarded to the child. */
const fatalSignals = (['SIGALRM', 'SIGVTALRM', 'SIGXCPU', 'SIGABRT', 'SIGIO', 'SIGPWR'] as const).filter(
  signal => signal in os.constants.signals,
)

/**
 * Keeps a child from outliving this process, and so its lock. After a crash there is no time for the grace period, so
 * the child is killed. Resolves with the first fatal signal, after which the caller must stop the child.
 */
export function guardChild(child: Child, io: Pick<Io, 'err'>): Promise<NodeJS.Signals> {
  const received = deferred<NodeJS.Signals>()
  const kill = (): void => {
    child.signal('SIGKILL')
  }
  const ignoreSuspension = (): void => {
    io.err('muster lock cannot be suspended, because its program would run on without the lock\n')
  }
  process.on('exit', kill)
  process.on('SIGTSTP', ignoreSuspension)
  for (const signal of fatalSignals) process.on(signal, received.resolve)
  void child.exited.then(() => {
    process.off('exit', kill)
    process.off('SIGTSTP', ignoreSuspension)
    for (const signal of fatalSignals) process.off(signal, received.resolve)
  })
  return received.promise
}
