import type { EtcdLine } from './log-line.js'

/*
 * Reads the report that the Go runtime prints when etcd crashes: the error, the stack of the goroutine that failed, and
 * after a fatal error also the stacks of all other goroutines.
 */

export const startsCrashReport = ({ message }: EtcdLine): boolean => /^(panic|fatal error|runtime\/cgo):/.test(message)

/** The errors that damaged bytes can cause. A lack of memory or of threads can strike any code. */
const dataErrors = /^panic:|^fatal error: (?:fault|unexpected signal|stack overflow)/

/** bbolt, which is etcd's storage library, and the functions of etcd that decode what bbolt has read. */
const storageFunctions = /^go\.etcd\.io\/(?:bbolt[./]|.*\/mvccpb\.\(\*KeyValue\)\.Unmarshal|.*\/mvcc\.restore)/

/**
 * Whether etcd crashed while it read its database. bbolt has dozens of panics, whose texts change between versions, and
 * a damaged offset causes a plain runtime error. So the stack decides, and not the message.
 */
export function crashedInStorage(lines: readonly EtcdLine[]): boolean {
  const start = lines.findIndex(startsCrashReport)
  if (start === -1) return false
  const report = lines.slice(start).map(({ message }) => message)
  const [heading = '', failedStack = ''] = report.join('\n').split(/^goroutine \d+ .*$/m)
  return dataErrors.test(heading) && failedStack.split('\n').some(frame => storageFunctions.test(frame))
}
