import { once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { ScriptedEngine } from '../test/support/scripted-engine.js'
import { waitForPorts, connect, startAgent } from './support/agent.js'
import { quantiles, row } from './support/row.js'

const rounds = 200

const container = (name: string, port: number) => ({ labels: { 'muster.name': name }, ports: { '80/tcp': [port] } })

/** Measures from a `start` event to the DNS answer. The engine is scripted, so this is the agent's share alone. */
export async function run(size?: number): Promise<void> {
  for (const count of size === undefined ? [100, 1000] : [size]) {
    const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'muster-bench-'))
    const engine = await new ScriptedEngine(path.join(directory, 'engine.sock')).listen()
    for (let i = 0; i < count; i++) engine.start(`running-${i}`, container(`service-${i}`, 20_000 + i))
    const conf = path.join(directory, 'conf')
    fs.mkdirSync(conf)
    fs.writeFileSync(path.join(conf, 'agent.json'), JSON.stringify({ sources: { docker: { host: engine.host } } }))
    const launchedAt = performance.now()
    const agent = startAgent(directory, conf)
    const exited = once(agent, 'exit')
    try {
      const dns = await connect((await waitForPorts(agent)).dns)
      const timeUntilResolved = async (
        name: string,
        port: number | undefined,
        since = performance.now(),
      ): Promise<number> => {
        while ((await dns.port(`${name}.service.consul`)) !== port)
          if (performance.now() - since > 60_000) throw new Error(`DNS does not follow ${name}`)
        return performance.now() - since
      }
      const startup = await timeUntilResolved(`service-${count - 1}`, 20_000 + count - 1, launchedAt)
      const times: number[] = []
      for (let round = 1; round <= rounds; round++) {
        const started = performance.now()
        engine.start(`new-${round}`, container('new', round))
        times.push(await timeUntilResolved('new', round, started))
        engine.exit(`new-${round}`, { remove: true })
        await timeUntilResolved('new', undefined)
      }
      dns.close()
      const { median, p99 } = quantiles(times)
      const notes = `99%: ${p99.toFixed(1)} ms; agent start until all are in DNS: ${startup.toFixed(0)} ms`
      row('containers', `start event to DNS answer, ${count} containers`, `${median.toFixed(1)} ms`, notes)
    } finally {
      agent.kill('SIGKILL')
      await Promise.all([exited, engine.close()])
      fs.rmSync(directory, { recursive: true, force: true })
    }
  }
}
