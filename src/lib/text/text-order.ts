/**
 * Compares strings by UTF-8 byte order, which lists and store keys use. JavaScript's `<` compares UTF-16 units, which
 * sorts U+E000..U+FFFF after supplementary characters.
 */
export function compareText(a: string, b: string): number {
  const shorter = Math.min(a.length, b.length)
  let i = 0
  while (i < shorter && a.charCodeAt(i) === b.charCodeAt(i)) i++
  return i === shorter ? a.length - b.length : rank(a.charCodeAt(i)) - rank(b.charCodeAt(i))
}

/** Ranks surrogates above all other code units, to match UTF-8 order. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800
}
