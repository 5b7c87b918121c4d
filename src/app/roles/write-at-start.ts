import { pause } from '../../lib/async/pause.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { MusterError, errorCode, errorMessage } from '../../lib/errors.js'
import type { RoleDeps } from './role.js'

const retryDelayMs = 1000

const isDiskError = (error: unknown): boolean => ['STORE_FULL', 'STORE_FAILED'].includes(errorCode(error) ?? '')

/**
 * Runs a step of a single server's start that writes to its store. If the disk fails, this resolves all the same, so
 * that the server serves what it has, and repeats the step in the background. Rejects with any other error.
 */
export async function writeAtStart(
  { clock, closers, onFatal }: Pick<RoleDeps, 'clock' | 'closers' | 'onFatal'>,
  step: () => Promise<void>,
): Promise<void> {
  const succeeds = async (): Promise<boolean> => {
    try {
      await step()
      return true
    } catch (error) {
      if (!isDiskError(error)) throw error
      return false
    }
  }
  if (await succeeds()) return
  const retries = untilClosed(async closed => {
    try {
      do await pause(clock, retryDelayMs, closed)
      while (!closed.aborted && !(await succeeds()))
    } catch (error) {
      if (closed.aborted) return
      onFatal(error instanceof MusterError ? error : new MusterError('STORE_FAILED', errorMessage(error)))
    }
  })
  closers.own('writes of the start', retries)
}
