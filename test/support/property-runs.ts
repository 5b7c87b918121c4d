/** The part of their runs that costly properties are tried for: `PROPERTY_RUNS`, from 0 to 1. */
const share = Number(process.env.PROPERTY_RUNS ?? 0.25)

/** How often a costly property, or a story that has to end well each time, is tried: `most` times in long runs. */
export const propertyRuns = (most: number): number => Math.max(1, Math.round(most * share))

/** That part of the ways in which a costly story is told, other ones each time; all of them in long runs. */
export const someOf = <const Way>(ways: readonly Way[]): readonly Way[] => {
  const first = Math.floor(Math.random() * ways.length)
  return [...ways.slice(first), ...ways.slice(0, first)].slice(0, propertyRuns(ways.length))
}
