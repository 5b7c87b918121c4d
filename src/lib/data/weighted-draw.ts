/**
 * Returns a function that draws an index in proportion to its weight, in logarithmic time. An index of weight 0 is
 * drawn only if all have that weight.
 * @param weights whole numbers
 */
export function weightedDraw(weights: readonly number[], random: () => number): () => number {
  const isUniform = weights.every(weight => weight === 0)
  let total = 0
  const sums = weights.map(weight => (total += isUniform ? 1 : weight))
  return () => {
    const drawn = Math.floor(random() * total)
    let low = 0
    let high = sums.length - 1
    while (low < high) {
      const middle = (low + high) >> 1
      if (drawn < (sums[middle] ?? 0)) high = middle
      else low = middle + 1
    }
    return low
  }
}
