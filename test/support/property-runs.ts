/** The fraction of their runs that expensive tests perform: `PROPERTY_RUNS`, from 0 to 1. */
const share = Number(process.env.PROPERTY_RUNS ?? 0.25)

/** The number of runs for an expensive property or repeated scenario. Long test runs use `max`. */
export const propertyRuns = (max: number): number => Math.max(1, Math.round(max * share))

/** Returns that fraction of a scenario's variants, from the first. Long test runs use all. */
export const someOf = <const Variant>(variants: readonly Variant[]): readonly Variant[] =>
  variants.slice(0, propertyRuns(variants.length))
