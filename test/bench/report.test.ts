import fs from 'node:fs'
import t from 'tap'
import { ratioChart } from '../../bench/report/chart.js'
import { withHeadlines } from '../../bench/report/page.js'
import { sizingSection } from '../../bench/report/sizing.js'
import { cellsOf, type Comparison } from '../../bench/support/row.js'

t.test('a benchmark comparison reports the median of the per-round ratios, not the ratio of the medians', async t => {
  t.hasStrict(
    cellsOf({ label: 'a', unit: '/s', ours: 12_345, peer: { value: 10_000, ratios: [3, 0.5, 1.5] }, bare: 24_690 }),
    {
      ours: '12,300/s',
      ratio: '1.50',
      range: '0.50 to 3.0',
      share: '50%',
    },
  )
})

t.test('benchmark chart bars extend from ratio 1, so the ratios 0.5 and 2 give bars of equal length', async t => {
  const svg = ratioChart('a & b', [
    { label: '<', ratio: '0.5' },
    { label: 'b', ratio: '2' },
  ])
  const [half, twice] = [...svg.matchAll(/<rect x="(\d+)" y="\d+" width="(\d+)"/g)].map(([, x, width]) => [
    Number(x),
    Number(width),
  ])
  t.strictSame(twice, [(half?.[0] ?? 0) + (half?.[1] ?? 0), half?.[1]])
  t.match(svg, /a &amp; b.*>&lt;</s)
})

t.test("the benchmark's sizing table has a row for each measured size", async t => {
  const size = { agents: 5000, cpu: 0.123, megabytes: 678, files: 5020, bytesPerSecond: 45_600 }
  const costs = { watchMegabytes: 0, deliverySeconds: 0, writeRate: 1e4 }
  t.match(
    sizingSection(costs, [{ ...size, changeBytes: 301, listBytes: 1.2e6 }]),
    '| 5,000 | 12% of a core | 680 MB | 5,000 | 46 KB/s | 300 bytes | 1,200 KB |',
  )
})

t.test("the benchmark's sizing table extrapolates to 10,000 agents unless they were measured", async t => {
  const costs = { watchMegabytes: 0, deliverySeconds: 0, writeRate: 1e4 }
  const sizeOf = (agents: number) => ({
    agents,
    cpu: 0.01 + agents / 50_000,
    megabytes: 200 + agents / 10,
    files: agents,
    bytesPerSecond: 40 * agents,
    changeBytes: 300,
    listBytes: 280 * agents,
  })
  t.match(
    sizingSection(costs, [sizeOf(100), { ...sizeOf(1000), cpu: 0.1 }, sizeOf(5000)]),
    '| 10,000, **extrapolated** | 21% of a core | 1,200 MB | 10,000 | 400 KB/s | 300 bytes | 2,800 KB |',
  )
  t.notMatch(sizingSection(costs, [5000, 10_000].map(sizeOf)), '**extrapolated**')
})

t.test("the README's performance table has the same figures as the benchmark page", async t => {
  const readme = fs.readFileSync('README.md', 'utf8')
  const page = fs.readFileSync('docs/benchmarks.md', 'utf8')
  const rows = page.matchAll(/^\| (.+?) \| ([\d,.]+)(\/s| ms| MB) \| ([\d,.]+).*\*\*([\d.]+)\*\*/gm)
  const comparisons = [...rows].map(([, label = '', ours = '', unit, peer = '', ratio]) => ({
    label,
    unit: unit as Comparison['unit'],
    ours: Number(ours.replaceAll(',', '')),
    peer: { value: Number(peer.replaceAll(',', '')), ratios: [Number(ratio)] },
  }))
  t.equal(withHeadlines(readme, { peer: /^## Beside (.*)/m.exec(page)?.[1] ?? '', comparisons }), readme)
})
