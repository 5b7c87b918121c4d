import { MusterError, errorMessage } from '../../lib/errors.js'
import type { TarFile } from '../../backup/snapshot/index.js'
import { unexpected, type Client } from '../api/client.js'

/** Maximum profile duration that an agent accepts, in seconds. */
const maxSeconds = 300

const kinds = [
  ['/debug/pprof/profile', 'profile.cpuprofile'],
  ['/debug/pprof/heap', 'heap.heapprofile'],
] as const

/**
 * Captures CPU and heap profiles concurrently for `ms`. Returns undefined if profiling is disabled (`enable_debug`). A
 * profile that fails for another reason is reported with `warn` and skipped.
 */
export async function profiles(
  client: Client,
  ms: number,
  warn: (text: string) => void,
  signal: AbortSignal,
): Promise<readonly TarFile[] | undefined> {
  const seconds = Math.min(Math.floor(ms / 1000), maxSeconds)
  if (seconds < 1) return []
  let none = false
  const taken = await Promise.all(
    kinds.map(async ([path, name]): Promise<readonly TarFile[]> => {
      try {
        const answer = await client.request('GET', path, { seconds: String(seconds) }, undefined, signal)
        if (answer.status === 200) return [{ name, data: Buffer.from(answer.body) }]
        if (answer.status !== 404) throw unexpected(answer)
        none = true
      } catch (error) {
        if (!(error instanceof MusterError)) throw error
        if (!signal.aborted) warn(`${name}: ${errorMessage(error)}`)
      }
      return []
    }),
  )
  if (none) warn('pprof: skipped; profiling requires "enable_debug": true on the agent')
  return none ? undefined : taken.flat()
}
