import fs from 'node:fs'
import path from 'node:path'
import { program } from '../test/support/agent-process.js'
import { withBaselines } from './support/baselines.js'
import { compare, withSides, type Probe } from './support/compare.js'
import { deploy } from './support/deployment.js'
import { runDnsperf, hasDnsperf } from './support/dnsperf.js'
import { row } from './support/row.js'

const cases = [
  { label: 'DNS, 3 instances, A and SRV', names: ['few.service.consul A', 'few.service.consul SRV'], flags: [] },
  { label: 'DNS, 100 instances, A with EDNS', names: ['many.service.consul A'], flags: ['-e'] },
  { label: 'DNS, unknown names', names: Array.from({ length: 1000 }, (_, i) => `no-${i}.service.consul A`), flags: [] },
]

/** The peer has no such setting, so it sends its ordinary answers, which have three addresses for both names. */
const weighted = {
  label: 'DNS, 3 and 100 instances, weighted A',
  names: ['few.service.consul A', 'many.service.consul A'],
  flags: [],
}

/** Measures DNS queries on a single server, against a UDP echo server. Requires `dnsperf`. */
export async function run(): Promise<void> {
  if (!hasDnsperf()) {
    row('dns', 'skipped', '', 'dnsperf is not installed (Debian: apt install dnsperf)')
    return
  }
  await withSides('single', sides =>
    withBaselines(async baselines => {
      const echo = await baselines.start('udp-echo')
      const measure = ({ label, names, flags }: (typeof cases)[number], ours = sides.ours): void => {
        const file = path.join(baselines.directory, 'names')
        fs.writeFileSync(file, `${names.join('\n')}\n`)
        // More outstanding queries would overflow Consul's socket buffer, and each lost one stalls dnsperf.
        const load =
          (address: string, port: string): Probe =>
          seconds =>
            runDnsperf({ address, port }, file, { seconds, flags, maxInFlight: 64 }).rate
        compare(`single server: ${label}`, { ours, peer: sides.peer }, ({ server }) => load(server.address, '8600'), [
          load('127.0.0.1', echo),
        ])
      }
      for (const one of cases) measure(one)
      const withWeights = await deploy(program, 'single', { dns_config: { weighted: { '*': true } } })
      try {
        measure(weighted, withWeights)
      } finally {
        await withWeights.close()
      }
    }),
  )
}
