import { spawn, spawnSync } from 'node:child_process'
import { program } from '../test/support/agent-process.js'
import { waitForPorts, connect } from './support/agent.js'
import { launchArguments } from './support/launch.js'
import { quantiles, row } from './support/row.js'

const rounds = 100

/** Starts an in-memory agent 100 times. Rejects unless each becomes ready, accepts a registration and serves it. */
export async function run(): Promise<void> {
  const times: number[] = []
  for (let round = 0; round < rounds; round++) {
    const startedAt = performance.now()
    const agent = spawn(
      process.execPath,
      [...launchArguments(program), 'agent', '-dev', '-node=bench', '-http-port=0', '-dns-port=0', '-log-level=error'],
      { stdio: ['ignore', 'pipe', 'inherit'] },
    )
    try {
      const ports = await waitForPorts(agent)
      const ready = await fetch(`http://127.0.0.1:${ports.http}/v1/agent/ready`)
      times.push(performance.now() - startedAt)
      if (ready.status !== 200) throw new Error(`round ${round}: not ready: ${await ready.text()}`)
      await fetch(`http://127.0.0.1:${ports.http}/v1/agent/service/register`, {
        method: 'PUT',
        body: JSON.stringify({ Name: 'web', Port: 80 }),
      })
      const dns = await connect(ports.dns)
      const port = await dns.port('web.service.consul')
      dns.close()
      if (port !== 80) throw new Error(`round ${round}: a registered service is not answered`)
    } finally {
      // Node.js writes its compile cache at a regular exit.
      agent.kill('SIGTERM')
      await new Promise(resolve => agent.once('exit', resolve))
    }
  }
  const bare = performance.now()
  spawnSync(process.execPath, ['-e', '0'])
  const { median, p99 } = quantiles(times)
  row(
    'ready',
    `agent -dev until ready (${rounds} times)`,
    `${median.toFixed(0)} ms`,
    `99%: ${p99.toFixed(0)} ms; bare node ${(performance.now() - bare).toFixed(0)} ms; goal <= 1000 ms`,
  )
}
