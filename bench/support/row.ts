import type { Costs, MeasuredSize } from '../report/sizing.js'

export interface Row {
  readonly area: string
  readonly label: string
  readonly ours: string
  readonly notes: string
}

/** The same work done by muster, the peer and plain Node.js. */
export interface Comparison {
  readonly label: string
  readonly unit: '/s' | ' ms' | ' MB'
  readonly ours: number
  /** CPU time per request of all muster and etcd processes. */
  readonly cpuMicros?: number
  /** `ratios` has muster's speed or memory divided by the peer's, for each round. */
  readonly peer?: { readonly value: number; readonly ratios: readonly number[] }
  readonly bare?: number
}

/** Everything that this run has printed. */
export const results = {
  rows: [] as Row[],
  comparisons: [] as Comparison[],
  costs: {} as Partial<Costs>,
  sizes: [] as MeasuredSize[],
}

function print({ area, label, ours, notes }: Row): void {
  console.log(`${area.padEnd(10)} ${label.padEnd(56)} ${ours.padStart(12)}   ${notes}`)
}

/** Prints one result row. `ours` is muster's value, and `notes` has the baseline or target. */
export function row(area: string, label: string, ours: string, notes: string): void {
  results.rows.push({ area, label, ours, notes })
  print({ area, label, ours, notes })
}

export function comparisonRow(comparison: Comparison): void {
  results.comparisons.push(comparison)
  const { label, ours, peer, ratio, range, bare, share, cpu } = cellsOf(comparison)
  const notes = [peer && `peer ${peer}, ${ratio}x (${range})`, bare && `bare ${bare} (${share})`, cpu && `CPU ${cpu}`]
  print({ area: '', label, ours, notes: notes.filter(Boolean).join('; ') })
}

/** Formats a comparison. What was not measured is ''. */
export function cellsOf({ label, unit, ours, cpuMicros, peer, bare }: Comparison) {
  const amount = (value: number): string => `${Number(value.toPrecision(3)).toLocaleString('en')}${unit}`
  const times = (ratio: number): string => ratio.toFixed(ratio < 2 ? 2 : ratio < 100 ? 1 : 0)
  return {
    label,
    ours: amount(ours),
    peer: peer === undefined ? '' : amount(peer.value),
    ratio: peer === undefined ? '' : times(quantiles(peer.ratios).median),
    range: peer === undefined ? '' : `${times(Math.min(...peer.ratios))} to ${times(Math.max(...peer.ratios))}`,
    bare: bare === undefined ? '' : amount(bare),
    share: bare === undefined ? '' : `${Math.round((100 * ours) / bare)}%`,
    cpu: cpuMicros === undefined ? '' : `${Math.round(cpuMicros).toLocaleString('en')} µs`,
  }
}

/** Returns the median and the 99th percentile. */
export function quantiles(values: readonly number[]): { readonly median: number; readonly p99: number } {
  const sorted = [...values].sort((a, b) => a - b)
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN
  return { median: at(0.5), p99: at(0.99) }
}
