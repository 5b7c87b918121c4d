import { weightedDraw } from '../../lib/data/weighted-draw.js'

/** Returns a list of one item, which is drawn as `dns_config.weighted` draws an address. */
export function pickByWeight<Item extends { readonly Weight: number }>(
  items: readonly Item[],
  random: () => number,
): readonly Item[] {
  const weights = items.map(({ Weight }) => Weight)
  const at = weightedDraw(weights, random)()
  return items.slice(at, at + 1)
}
