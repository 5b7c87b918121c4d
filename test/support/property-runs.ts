/** The fraction of their runs that expensive tests perform: `PROPERTY_RUNS`, from 0 to 1. */
const share = Number(process.env.PROPERTY_RUNS ?? 0.25)

/** The number of runs for an expensive property or repeated scenario. Long test runs use `max`. */
export const propertyRuns = (most: number): number => Math.max(1, Math.round(most * share))

/** Picks that fraction of a scenario's variants, starting at a random one. Long test runs use all. */
export const someOf = <const Way>(ways: readonly Way[]): readonly Way[] => {
  const first = Math.floor(Math.random() * ways.length)
  return [...ways.slice(first), ...ways.slice(0, first)].slice(0, propertyRuns(ways.length))
}
