/**
 * Returns a list of one item, chosen in proportion to its weight. Items of weight 0 are chosen only if all have that
 * weight.
 */
export function pickByWeight<Item extends { readonly Weight: number }>(
  items: readonly Item[],
  random: () => number,
): readonly Item[] {
  const total = items.reduce((sum, { Weight }) => sum + Weight, 0)
  let remaining = Math.floor(random() * (total === 0 ? items.length : total))
  for (const item of items) {
    remaining -= total === 0 ? 1 : item.Weight
    if (remaining < 0) return [item]
  }
  return []
}
