import { spawn, type ChildProcess } from 'node:child_process'
import { builtProgram } from '../test/support/built-program.js'
import type { Stall } from './support/http-server.js'
import { row } from './support/row.js'

/** Concurrent expensive requests: more than one core can process in a second. */
const concurrency = 9

const cases = [
  { label: 'filter (a|b)*a(a|b){11}Z on 2,000 texts', expression: 'Service.Meta.k matches "(a|b)*a(a|b){11}Z"' },
  { label: 'filter that is refused as too costly', expression: 'Service.Meta.k matches "(a|b)*a(a|b){100}Z"' },
  {
    label: 'filter of 100 comparisons on 2,000 texts',
    expression: Array.from({ length: 100 }, (_, i) => `Service.Meta.k != "${i}"`).join(' and '),
  },
] as const

/** Measures event loop stalls while the agent evaluates expensive filters, against an idle agent. */
export async function run(): Promise<void> {
  const child = spawn(process.execPath, [builtProgram('bench/support/http-server')], {
    stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
  })
  try {
    const port = await new Promise<string>((resolve, reject) => {
      child.once('exit', code => {
        reject(new Error(`the server exited with ${code}`))
      })
      child.stdout?.once('data', (line: Buffer) => {
        resolve(line.toString().trim())
      })
    })
    // Discard stalls from startup.
    await stall(child)
    await new Promise(resolve => {
      setTimeout(resolve, 1000)
    })
    const idle = await stall(child)
    for (const { label, expression } of cases) {
      const startedAt = performance.now()
      // Each request is different, because identical ones would share a response.
      await Promise.all(
        Array.from({ length: concurrency }, (_, i) =>
          fetch(
            `http://127.0.0.1:${port}/v1/health/service/texts?filter=${encodeURIComponent(`${expression} and Service.ID != "${i}"`)}`,
          ).then(response => response.arrayBuffer()),
        ),
      )
      const elapsedMs = Math.round(performance.now() - startedAt)
      const { max, p99 } = await stall(child)
      row(
        'stall',
        label,
        `${max.toFixed(1)} ms`,
        `longest stop beside ${concurrency} such at once (99% ${p99.toFixed(1)} ms; all done in ${elapsedMs} ms); idle ${idle.max.toFixed(1)} ms; goal <= 50 ms`,
      )
    }
  } finally {
    child.kill('SIGKILL')
    await new Promise(resolve => child.once('close', resolve))
  }
}

/** Returns the server's event loop stalls since the previous call. */
const stall = (child: ChildProcess): Promise<Stall> =>
  new Promise(resolve => {
    child.once('message', found => {
      resolve(found as Stall)
    })
    child.send('stall')
  })
