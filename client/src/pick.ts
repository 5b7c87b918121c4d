/**
 * Picks an instance at random by weight, or returns undefined if there are none. Instances with weight 0 are picked
 * only if there are no others.
 */
export function pick<One extends { readonly weight: number }>(
  instances: readonly One[],
  random: () => number = Math.random,
): One | undefined {
  let left = random() * instances.reduce((total, { weight }) => total + weight, 0)
  return instances.find(({ weight }) => (left -= weight) < 0) ?? instances[Math.floor(random() * instances.length)]
}
