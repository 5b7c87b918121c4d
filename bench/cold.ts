import { median, withSides, wrk } from './support/compare.js'
import type { Deployment } from './support/deployment.js'
import { comparisonRow } from './support/row.js'
import { puts } from './support/wrk.js'

const starts = 10

/** Measures the first two seconds of load on a server that has just started, before V8 has optimized anything. */
export async function run(): Promise<void> {
  for (const [label, load] of [
    ['PUT /v1/kv', { url: '', lua: puts }],
    ['health query', { url: '/v1/health/service/few?passing' }],
  ] as const) {
    const rate = ({ server }: Deployment): number => wrk({ ...load, url: server.url + load.url })(2)
    const ours: number[] = []
    const peer: number[] = []
    for (let start = 0; start < starts; start++)
      await withSides('single', async sides => {
        // The side that is measured second has had more time to finish its start, so the sides take turns.
        const isPeerFirst = start % 2 === 1
        if (sides.peer !== undefined && isPeerFirst) peer.push(rate(sides.peer))
        ours.push(rate(sides.ours))
        if (sides.peer !== undefined && !isPeerFirst) peer.push(rate(sides.peer))
      })
    if (ours.length === 0) return
    comparisonRow({
      label: `single server: ${label}, first 2 s after a start`,
      unit: '/s',
      ours: median(ours),
      ...(peer.length > 0 && { peer: { value: median(peer), ratios: peer.map((one, at) => (ours[at] ?? 0) / one) } }),
    })
  }
}
