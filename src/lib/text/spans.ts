/** The offsets of a part of a string. */
export type Span = readonly [start: number, end: number]

/** Returns the span of every group that matches. The patterns need the flags `d` and `g`. */
export const spansOf = (text: string, patterns: readonly RegExp[]): readonly Span[] =>
  patterns.flatMap(pattern =>
    [...text.matchAll(pattern)].flatMap(
      ({ indices }) => indices?.slice(1).flatMap(span => (Array.isArray(span) ? [span] : [])) ?? [],
    ),
  )

/** Returns the spans in order, without overlaps. */
export function merged(spans: readonly Span[]): readonly Span[] {
  const result: [number, number][] = []
  for (const [start, end] of spans.toSorted(([a], [b]) => a - b)) {
    const last = result.at(-1)
    if (last !== undefined && start <= last[1]) last[1] = Math.max(last[1], end)
    else result.push([start, end])
  }
  return result
}

export function replaceSpans(text: string, spans: readonly Span[], replacement: string): string {
  let result = ''
  let at = 0
  for (const [start, end] of merged(spans)) [result, at] = [result + text.slice(at, start) + replacement, end]
  return result + text.slice(at)
}
