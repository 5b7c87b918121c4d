import type { ChildProcess } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { waitForPorts, connect, type Resolver, startAgent } from './support/agent.js'
import { quantiles, row } from './support/row.js'
import { declaration, withServiceFiles } from './support/service-files.js'

const count = 5000
const edits = 200
/** Long enough for a full sync. */
const idleSeconds = 60

/** Measures startup, edits, memory and idle CPU with 5,000 service files. */
export async function run(): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  try {
    await withServiceFiles(count, conf => measureAgent(directory, conf))
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}

const ms = (value: number): string => `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ms`

async function measureAgent(directory: string, conf: string): Promise<void> {
  const startedAt = performance.now()
  const agent = startAgent(directory, conf)
  try {
    const ports = await waitForPorts(agent)
    for (;;) {
      const names = Object.keys(
        (await (await fetch(`http://127.0.0.1:${ports.http}/v1/catalog/services`)).json()) as object,
      )
      if (names.length === count + 1) break
    }
    row('files', `start until all ${count} are in the catalog`, ms(performance.now() - startedAt), 'goal <= 2000 ms')
    row(
      'files',
      `resident memory, ${count} services with checks`,
      `${(resident(agent) / 1024).toFixed(0)} MB`,
      'goal < 200 MB',
    )
    const dns = await connect(ports.dns)
    const edited = await measureEdits(dns, conf)
    row(
      'files',
      `file edited until DNS answers (${edits} times)`,
      ms(edited.median),
      `99%: ${ms(edited.p99)}; goal <= 50 ms`,
    )
    row(
      'files',
      `resident memory after those ${edits} changes`,
      `${(resident(agent) / 1024).toFixed(0)} MB`,
      'before garbage collection',
    )
    dns.close()
    await measureIdle(agent)
  } finally {
    agent.kill('SIGKILL')
    await new Promise(resolve => agent.once('exit', resolve))
  }
}

async function measureIdle({ pid = 0 }: ChildProcess): Promise<void> {
  const cpuMs = (): number => Number(fs.readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6
  const before = cpuMs()
  await setTimeout(idleSeconds * 1000)
  row('files', 'CPU time of the idle agent per second', ms((cpuMs() - before) / idleSeconds), 'main thread')
}

/** Edits a file by rename, and times each edit until DNS returns the new port. */
async function measureEdits(dns: Resolver, conf: string): Promise<{ median: number; p99: number }> {
  const name = 'service-7'
  const file = 'service-7.json'
  const times: number[] = []
  for (let i = 0; i < edits; i++) {
    const port = 20_000 + i
    const temporary = path.join(conf, `.${file}.tmp`)
    fs.writeFileSync(temporary, declaration(name, port))
    const startedAt = performance.now()
    fs.renameSync(temporary, path.join(conf, file))
    while ((await dns.port(`${name}.service.consul`)) !== port) await new Promise(resolve => setImmediate(resolve))
    times.push(performance.now() - startedAt)
  }
  return quantiles(times)
}

/** Resident memory in kilobytes, as reported by the kernel. */
function resident(agent: ChildProcess): number {
  const status = fs.readFileSync(`/proc/${agent.pid ?? 0}/status`, 'utf8')
  return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1] ?? Number.NaN)
}
