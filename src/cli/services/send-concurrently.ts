import { chunks } from '../../lib/data/chunks.js'
import { MusterError } from '../../lib/errors.js'

/** The agent persists concurrent changes with one flush. */
const concurrency = 32

/**
 * Sends a request for each item, and reports the successful ones in order. After a failure, it starts no further batch.
 * @throws the error of the first item that failed
 */
export async function sendConcurrently<Item, Result>(
  items: readonly Item[],
  send: (item: Item) => Promise<Result>,
  report: (item: Item, result: Result) => void,
): Promise<void> {
  for (const batch of chunks(items, concurrency)) {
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

const isOverLimit = (result: PromiseSettledResult<unknown> | undefined): boolean =>
  result?.status === 'rejected' && result.reason instanceof MusterError && result.reason.status === 429
