/**
 * Picks one of the instances with the best priority at random by weight, or returns undefined if there are none.
 * Instances with weight 0 are picked only if there are no others of that priority.
 */
export function pick<One extends { readonly weight: number; readonly priority?: number }>(
  instances: readonly One[],
  random: () => number = Math.random,
): One | undefined {
  const best = instances.reduce((lowest, { priority = 1 }) => Math.min(lowest, priority), Number.POSITIVE_INFINITY)
  const candidates = instances.filter(({ priority = 1 }) => priority === best)
  let left = random() * candidates.reduce((total, { weight }) => total + weight, 0)
  return candidates.find(({ weight }) => (left -= weight) < 0) ?? candidates[Math.floor(random() * candidates.length)]
}
