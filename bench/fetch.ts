// The CPU time that a program spends on one request to a service, with the client library and without it.
import { request } from 'undici'
import { Client } from '../client/src/index.js'
import { program } from '../test/support/agent-process.js'
import { withBaselines } from './support/baselines.js'
import { quantiles, row } from './support/row.js'
import { withFileServer } from './support/service-files.js'

const rounds = 15
const concurrency = 16

export const run = (size = 3000): Promise<void> =>
  withFileServer(program, 1, ({ server }) =>
    withBaselines(async baselines => {
      const port = await baselines.startWithSameResponse(`${server.url}/v1/catalog/services`)
      const client = new Client({ address: server.url })
      const registration = await client.register({ name: 'web', address: '127.0.0.1', port: Number(port) })
      const { dispatcher } = client
      const ways = {
        'global fetch to a fixed address': async () => (await fetch(`http://127.0.0.1:${port}/`)).text(),
        'client.fetch': async () => (await client.fetch('http://web/')).text(),
        'undici.request with client.dispatcher': async () => (await request('http://web/', { dispatcher })).body.text(),
      }
      const micros: number[][] = []
      // The first rounds warm the code up.
      for (let round = -3; round < rounds; round++) {
        const times: number[] = []
        for (const send of Object.values(ways)) {
          // Otherwise each way would pay for the garbage of the previous one.
          await cpuMicrosOf(send, size / 3)
          times.push(await cpuMicrosOf(send, size))
        }
        if (round >= 0) micros.push(times)
      }
      await registration.deregister()
      for (const [at, label] of Object.keys(ways).entries()) {
        const own = quantiles(micros.map(times => times[at] ?? NaN)).median
        const ratio = quantiles(micros.map(times => (times[at] ?? NaN) / (times[0] ?? NaN))).median
        row('fetch', `CPU of a GET: ${label}`, `${own.toFixed(0)} µs`, `${ratio.toFixed(2)} of the global fetch`)
      }
    }),
  )

async function cpuMicrosOf(send: () => Promise<unknown>, count: number): Promise<number> {
  const before = process.cpuUsage()
  let left = count
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      while (left-- > 0) await send()
    }),
  )
  const { user, system } = process.cpuUsage(before)
  return (user + system) / count
}
