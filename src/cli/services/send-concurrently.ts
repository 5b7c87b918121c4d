import { chunks } from '../../lib/data/chunks.js'
import { MusterError } from '../../lib/errors.js'

/** The agent persists concurrent changes with one flush. */
const concurrency = 32

/**
 * Sends a request for each item, and reports the successful ones in order. After a failure or an interruption, it
 * starts no further batch.
 * @throws the error of the first item that failed, or MusterError CLI_INTERRUPTED
 */
export async function sendConcurrently<Item, Result>(
  items: readonly Item[],
  interrupted: AbortSignal,
  send: (item: Item) => Promise<Result>,
  report: (item: Item, result: Result) => void,
): Promise<void> {
  for (const batch of chunks(items, concurrency)) {
    assertNotInterrupted(interrupted)
    const results = await Promise.allSettled(batch.map(send))
    for (const [at, item] of batch.entries()) {
      // The agent may allow fewer connections than a batch needs. It has not applied what it rejected with 429.
      if (isOverLimit(results[at])) [results[at]] = await Promise.allSettled([send(item)])
      const result = results[at]
      if (result?.status === 'fulfilled') report(item, result.value)
    }
    for (const one of results) if (one.status === 'rejected') throw one.reason
  }
}

/** @throws MusterError CLI_INTERRUPTED */
export function assertNotInterrupted({ aborted }: AbortSignal): void {
  if (aborted) throw new MusterError('CLI_INTERRUPTED', 'interrupted; only the services above were changed')
}

const isOverLimit = (result: PromiseSettledResult<unknown> | undefined): boolean =>
  result?.status === 'rejected' && result.reason instanceof MusterError && result.reason.status === 429
