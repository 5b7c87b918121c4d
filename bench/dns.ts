import fs from 'node:fs'
import path from 'node:path'
import { withBaselines } from './support/baselines.js'
import { compare, withSides, type Probe } from './support/compare.js'
import { runDnsperf, hasDnsperf } from './support/dnsperf.js'
import { row } from './support/row.js'

const cases = [
  { label: 'DNS, 3 instances, A and SRV', names: ['few.service.consul A', 'few.service.consul SRV'], flags: [] },
  { label: 'DNS, 100 instances, A with EDNS', names: ['many.service.consul A'], flags: ['-e'] },
  { label: 'DNS, unknown names', names: Array.from({ length: 1000 }, (_, i) => `no-${i}.service.consul A`), flags: [] },
]

/** Measures DNS queries on a single server, against a UDP echo server. Requires `dnsperf`. */
export async function run(): Promise<void> {
  if (!hasDnsperf()) {
    row('dns', 'skipped', '', 'dnsperf is not installed (Debian: apt install dnsperf)')
    return
  }
  await withSides('single', sides =>
    withBaselines(async baselines => {
      const echo = await baselines.start('udp-echo')
      for (const { label, names, flags } of cases) {
        const file = path.join(baselines.directory, 'names')
        fs.writeFileSync(file, `${names.join('\n')}\n`)
        // More outstanding queries would overflow Consul's socket buffer, and each lost one stalls dnsperf.
        const load =
          (address: string, port: string): Probe =>
          seconds =>
            runDnsperf({ address, port }, file, { seconds, flags, maxInFlight: 64 }).rate
        compare(`single server: ${label}`, sides, ({ server }) => load(server.address, '8600'), [
          load('127.0.0.1', echo),
        ])
      }
    }),
  )
}
