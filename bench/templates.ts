import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { waitForPorts, startAgent } from './support/agent.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'
import { quantiles, row } from './support/row.js'
import { timeUntil } from './support/until.js'

const changes = 200
const idleSeconds = 10

/** Each template lists the three instances of its own service. The baseline has the same services and no templates. */
export async function run(size?: number): Promise<void> {
  for (const count of size === undefined ? [100, 1000] : [size]) {
    const bare = await measure(count, false)
    const full = await measure(count, true)
    const { median, p99 } = quantiles(full.times)
    const without = (text: string): string => `without templates: ${text}`
    const report = (label: string, ours: string, notes: string): void => {
      row('templates', `${count} templates: ${label}`, ours, notes)
    }
    report(
      'catalog write until file',
      `${median.toFixed(1)} ms`,
      `99%: ${p99.toFixed(1)} ms; the write alone: ${quantiles(bare.times).median.toFixed(1)} ms`,
    )
    report('CPU per change', `${full.cpuPerChange.toFixed(1)} ms`, without(`${bare.cpuPerChange.toFixed(1)} ms`))
    report('CPU when idle', `${full.idlePercent.toFixed(1)}%`, without(`${bare.idlePercent.toFixed(1)}%`))
    report('resident memory', `${full.megabytes.toFixed(0)} MB`, without(`${bare.megabytes.toFixed(0)} MB`))
    report('start until all files exist', `${full.startMs.toFixed(0)} ms`, without(`${bare.startMs.toFixed(0)} ms`))
  }
}

function writeConfiguration(directory: string, count: number, hasTemplates: boolean): string {
  const conf = path.join(directory, 'conf')
  for (const name of ['conf', 'out']) fs.mkdirSync(path.join(directory, name))
  for (let i = 0; i < count; i++) {
    const source = path.join(directory, `${i}.ctmpl`)
    fs.writeFileSync(source, `{{range service "s${i}"}}server {{.ID}} {{.Address}}:{{.Port}}\n{{end}}`)
    const services = [1, 2, 3].map(port => ({ name: `s${i}`, id: `s${i}-${port}`, port }))
    const templates = hasTemplates ? [{ source, destination: path.join(directory, 'out', String(i)) }] : []
    fs.writeFileSync(path.join(conf, `${i}.json`), JSON.stringify({ services, templates }))
  }
  return conf
}

async function measure(count: number, hasTemplates: boolean) {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
  const out = path.join(directory, 'out')
  const conf = writeConfiguration(directory, count, hasTemplates)
  const started = performance.now()
  const agent = startAgent(directory, conf)
  const pid = agent.pid ?? 0
  try {
    const { http } = await waitForPorts(agent)
    const written = (): number => fs.readdirSync(out).filter(name => !name.startsWith('.')).length
    if (hasTemplates) await timeUntil(() => Promise.resolve(written() === count), 20)
    const startMs = performance.now() - started
    // Lets the garbage collector finish with the start.
    await sleep(idleSeconds * 1000)
    const beforeIdle = cpuSeconds(pid)
    await sleep(idleSeconds * 1000)
    const beforeChanges = cpuSeconds(pid)
    const megabytes = residentMegabytes(pid)
    const times: number[] = []
    for (let change = 0; change < changes; change++) {
      const i = change % count
      const port = 10_000 + change
      const body = JSON.stringify({ Node: 'far', Address: '192.0.2.1', Service: { Service: `s${i}`, Port: port } })
      const startedAt = performance.now()
      await fetch(`http://127.0.0.1:${http}/v1/catalog/register`, { method: 'PUT', body })
      if (hasTemplates)
        await timeUntil(
          async () => (await fs.promises.readFile(path.join(out, String(i)), 'utf8')).includes(`:${port}`),
          1,
        )
      times.push(performance.now() - startedAt)
    }
    const cpuPerChange = ((cpuSeconds(pid) - beforeChanges) * 1000) / changes
    return { startMs, megabytes, times, cpuPerChange, idlePercent: (100 * (beforeChanges - beforeIdle)) / idleSeconds }
  } finally {
    agent.kill('SIGKILL')
    await new Promise(resolve => agent.once('exit', resolve))
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
