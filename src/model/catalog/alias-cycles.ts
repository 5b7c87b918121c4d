/**
 * Finds cycles among services whose alias checks mirror each other, so that none has a status of its own. `targets`
 * maps each service to those it mirrors. Reports each cycle once, starting at its first member, in linear time.
 */
export function aliasCycles(targets: ReadonlyMap<string, readonly string[]>): readonly (readonly string[])[] {
  const cycles: string[][] = []
  const done = new Set<string>()
  for (const start of targets.keys()) {
    if (!done.has(start)) walk(start, targets, done, cycles)
  }
  return cycles
}

/** Iterative depth-first search, because chains of services can be long. */
function walk(
  start: string,
  targets: ReadonlyMap<string, readonly string[]>,
  done: Set<string>,
  cycles: string[][],
): void {
  const path = [start]
  const depthOf = new Map([[start, 0]])
  const next = [0]
  for (let depth = 0; depth >= 0; depth = path.length - 1) {
    const id = path[depth] ?? ''
    const position = next[depth] ?? 0
    next[depth] = position + 1
    const target = targets.get(id)?.[position]
    if (target === undefined) {
      done.add(id)
      depthOf.delete(id)
      path.pop()
      next.pop()
      continue
    }
    const earlier = depthOf.get(target)
    // An alias check ignores itself, so an alias of its own service is not a cycle.
    if (earlier !== undefined && earlier < depth) cycles.push(path.slice(earlier))
    if (earlier !== undefined || done.has(target) || !targets.has(target)) continue
    depthOf.set(target, path.length)
    path.push(target)
    next.push(0)
  }
}

/** Formats a cycle for messages. */
export const formatCycle = (cycle: readonly string[]): string =>
  [...cycle, cycle[0] ?? ''].map(id => JSON.stringify(id)).join(' -> ')
