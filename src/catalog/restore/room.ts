import { visiting, type Work } from '../../lib/async/in-slices.js'
import type { Replacement, Transaction } from '../../store/index.js'
import type { SavedEntry } from '../saved-state.js'

const sizeOf = ({ key, value }: SavedEntry): number => Buffer.byteLength(key) + value.length

/** Returns the sizes of the entries that a store has, and of those that the steps of a restore remove and add. */
export function* replacementOf(entries: readonly SavedEntry[], steps: readonly Transaction[]): Work<Replacement> {
  const written = new Set<string>()
  const added: number[] = []
  for (const { then } of steps) {
    for (const write of then) {
      if (write.kind !== 'delete-range') written.add(write.key)
      if (write.kind === 'put') added.push(sizeOf(write))
    }
    yield
  }
  const present: number[] = []
  const removed: number[] = []
  yield* visiting(entries, entry => {
    present.push(sizeOf(entry))
    if (written.has(entry.key)) removed.push(sizeOf(entry))
  })
  return { present, removed, added }
}
