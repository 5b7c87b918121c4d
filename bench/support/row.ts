/** Prints one result row: the measurement, muster's value, and the baseline or target. */
export function row(area: string, what: string, ours: string, beside: string): void {
  console.log(`${area.padEnd(6)} ${what.padEnd(46)} ${ours.padStart(16)}   ${beside}`)
}

/** Returns the median and the 99th percentile. */
export function quantiles(values: readonly number[]): { readonly median: number; readonly p99: number } {
  const sorted = [...values].sort((a, b) => a - b)
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN
  return { median: at(0.5), p99: at(0.99) }
}
