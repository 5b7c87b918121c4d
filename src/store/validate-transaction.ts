import type { MusterError } from '../lib/errors.js'
import { invalidRequestError } from './errors.js'
import { isEncodable, isValidKey, isKeyInRange } from './key-order.js'
import type { Condition, Transaction, StoreWrite } from './store.js'

/** Returns the contract violation in a transaction, if any. Independent of the store's contents. */
export function transactionError({ when, then }: Transaction): MusterError | undefined {
  for (const condition of when) {
    const problem = conditionError(condition)
    if (problem !== undefined) return invalidRequestError(problem)
  }
  for (const write of then) {
    const problem = writeError(write)
    if (problem !== undefined) return invalidRequestError(problem)
  }
  return then.length > 1 ? overlapError(then) : undefined
}

function conditionError(condition: Condition): string | undefined {
  if (condition.test === 'range-unmodified') return keyRangeError(condition)
  return isValidKey(condition.key)
    ? undefined
    : `a condition names ${JSON.stringify(condition.key)}, which cannot be a key`
}

function writeError(write: StoreWrite): string | undefined {
  if (write.kind === 'delete-range') return keyRangeError(write)
  return isValidKey(write.key)
    ? undefined
    : `${JSON.stringify(write.key)} cannot be a key: keys are non-empty UTF-8 text that does not begin with NUL`
}

const keyRangeError = ({ from, to }: { readonly from: string; readonly to: string }): string | undefined =>
  isEncodable(from) && isEncodable(to)
    ? undefined
    : `the range from ${JSON.stringify(from)} to ${JSON.stringify(to)} has an end that is not UTF-8 text`

function overlapError(then: readonly StoreWrite[]): MusterError | undefined {
  const seen = new Set<string>()
  const ranges: (StoreWrite & { readonly kind: 'delete-range' })[] = []
  for (const write of then) {
    if (write.kind === 'delete-range') {
      if (
        ranges.some(({ from, to }) => isKeyInRange(write.from, from, to) || isKeyInRange(from, write.from, write.to))
      ) {
        return invalidRequestError(
          `one transaction deletes overlapping ranges, the later one from ${JSON.stringify(write.from)}`,
        )
      }
      ranges.push(write)
      continue
    }
    if (seen.has(write.key)) return invalidRequestError(`one transaction writes key ${JSON.stringify(write.key)} twice`)
    seen.add(write.key)
  }
  for (const { from, to } of ranges) {
    for (const key of seen)
      if (isKeyInRange(key, from, to))
        return invalidRequestError(`one transaction writes key ${JSON.stringify(key)} and deletes a range around it`)
  }
  return undefined
}
