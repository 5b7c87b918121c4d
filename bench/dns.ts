import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { askDnsperf, hasDnsperf } from './support/dnsperf.js'
import { inTurns } from './support/in-turns.js'
import { startChild } from './support/printing-child.js'
import { row } from './support/row.js'

interface Case {
  readonly what: string
  readonly names: readonly string[]
  readonly flags: readonly string[]
  readonly goal: string
}

const cases: readonly Case[] = [
  {
    what: '3 instances, A+SRV',
    names: ['few.service.consul A', 'few.service.consul SRV'],
    flags: [],
    goal: 'goal >= 75,000',
  },
  { what: '100 instances, A (EDNS, all 100)', names: ['many.service.consul A'], flags: ['-e'], goal: 'goal >= 50,000' },
  { what: '100 instances, SRV (EDNS, cut to 4096 bytes)', names: ['many.service.consul SRV'], flags: ['-e'], goal: '' },
  {
    what: 'names that do not exist',
    names: Array.from({ length: 1000 }, (_, i) => `absent-${i}.service.consul A`),
    flags: [],
    goal: '',
  },
]

/** Measures DNS queries per second, against a UDP echo server in the same run. Requires `dnsperf`. */
export async function run(): Promise<void> {
  if (!hasDnsperf()) {
    row('dns', 'skipped', '', 'dnsperf is not installed (Debian: apt install dnsperf)')
    return
  }
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  try {
    for (const { what, names, flags, goal } of cases) {
      const file = path.join(directory, 'names')
      fs.writeFileSync(file, `${names.join('\n')}\n`)
      const { ours, bare, share } = await besideEcho(file, flags)
      row(
        'dns',
        what,
        perSecond(ours),
        `bare node udp echo ${perSecond(bare)} (${share})${goal === '' ? '' : `; ${goal}`}`,
      )
    }
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

const perSecond = (count: number): string => `${Math.round(count).toLocaleString('en')} q/s`

/** Starts the DNS server and the echo server, sends the queries in `file` to each in turn, and stops them. */
async function besideEcho(file: string, flags: readonly string[]): Promise<ReturnType<typeof inTurns>> {
  const load = (name: string, port: string) => (seconds: number) => {
    const { rate, lost } = askDnsperf({ port }, file, { seconds, flags })
    if (lost > 0) console.log(`dns    ${name} lost ${lost} queries`)
    return rate
  }
  const [ours, echo] = await Promise.all([startChild('dns-server', []), startChild('udp-echo', [])])
  try {
    return inTurns(load('muster', ours.line), load('the echo', echo.line))
  } finally {
    await Promise.all([ours.end(), echo.end()])
  }
}
