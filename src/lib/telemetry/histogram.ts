/** Bucket upper bounds in seconds. Response times range from microseconds to seconds. */
export const secondsBounds = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const

/**
 * A histogram in which an observation costs only an addition, unlike prom-client's, which looks up labels. Cumulative
 * buckets and untimed events are computed at scrape time.
 */
export class Histogram {
  readonly #bounds: readonly number[]
  readonly #untimedCount: () => number
  /** Counts per bucket; the last bucket is unbounded. */
  readonly #counts: number[]
  #sum = 0

  /** @param untimedCount returns the number of additional events that were too fast to measure */
  constructor(bounds: readonly number[], untimedCount: () => number) {
    this.#bounds = bounds
    this.#untimedCount = untimedCount
    this.#counts = Array.from({ length: bounds.length + 1 }, () => 0)
  }

  observe(value: number): void {
    let at = 0
    while (at < this.#bounds.length && value > (this.#bounds[at] ?? 0)) at++
    this.#counts[at] = (this.#counts[at] ?? 0) + 1
    this.#sum += value
  }

  /** Renders the histogram in Prometheus text format 0.0.4. */
  text(name: string, help: string): string {
    let total = this.#untimedCount()
    const buckets = this.#counts.map((count, i) => {
      total += count
      return `${name}_bucket{le="${this.#bounds[i] ?? '+Inf'}"} ${total}\n`
    })
    const head = `# HELP ${name} ${help}\n# TYPE ${name} histogram\n`
    return `${head}${buckets.join('')}${name}_sum ${this.#sum}\n${name}_count ${total}\n`
  }
}
