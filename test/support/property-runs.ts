/** The fraction of their runs that expensive tests perform: `PROPERTY_RUNS`, from 0 to 1. */
const share = Number(process.env.PROPERTY_RUNS ?? 0.25)

/** The number of runs for an expensive property or repeated scenario. Long test runs use `max`. */
export const propertyRuns = (max: number): number => Math.max(1, Math.round(max * share))

/** Picks that fraction of a scenario's variants, starting at a random one. Long test runs use all. */
export const someOf = <const Variant>(variants: readonly Variant[]): readonly Variant[] => {
  const first = Math.floor(Math.random() * variants.length)
  return [...variants.slice(first), ...variants.slice(0, first)].slice(0, propertyRuns(variants.length))
}
