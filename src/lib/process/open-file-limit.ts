import { tryReadFile } from '../fs/try-read-file.js'

/** Returns the number of files that a process may open. Undefined if there is no limit, or the system has no /proc. */
export function openFileLimit(pid = 'self'): number | undefined {
  const limit = /^Max open files +(\d+)/m.exec(tryReadFile(`/proc/${pid}/limits`) ?? '')?.[1]
  return limit === undefined ? undefined : Number(limit)
}
