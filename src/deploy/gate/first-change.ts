import path from 'node:path'
import { tryStat } from '../../lib/fs/file-signature.js'
import { namesIn } from '../../lib/fs/names-in.js'

/** Scripts may be in a subdirectory, but a tree of keys must not stall the agent. */
const limits = { depth: 2, files: 10_000 }

/** Returns when the first of the files below `roots` changed after a time, or Infinity. In Unix milliseconds. */
export function firstChangeAfter(roots: readonly string[], after: number): number {
  const queue = roots.map(file => ({ file, depth: 0 }))
  let first = Infinity
  for (const { file, depth } of queue) {
    const stats = tryStat(file)
    if (stats === undefined) continue
    if (stats.ctimeMs > after) first = Math.min(first, stats.ctimeMs)
    if (!stats.isDirectory() || depth === limits.depth) continue
    for (const name of namesIn(file).slice(0, Math.max(0, limits.files - queue.length)))
      queue.push({ file: path.join(file, name), depth: depth + 1 })
  }
  return first
}
