// The CPU time that a program spends on one request to a service, with the client library and without it.
import { request } from 'undici'
import { Client } from '../client/src/index.js'
import { program } from '../test/support/agent-process.js'
import { withBaselines } from './support/baselines.js'
import { row } from './support/row.js'
import { withFileServer } from './support/service-files.js'

/** Many short rounds, so that a change in the machine's speed affects each way alike. */
const rounds = 80
const concurrency = 16

export const run = (size = 900): Promise<void> =>
  withFileServer(program, 1, ({ server }) =>
    withBaselines(async baselines => {
      const port = await baselines.startWithSameResponse(`${server.url}/v1/catalog/services`)
      const client = new Client({ address: server.url })
      const registration = await client.register({ name: 'web', address: '127.0.0.1', port: Number(port) })
      const { dispatcher } = client
      const baseline = {
        label: 'global fetch to a fixed address',
        micros: 0,
        send: async () => (await fetch(`http://127.0.0.1:${port}/`)).text(),
      }
      const others = [
        { label: 'client.fetch', micros: 0, send: async () => (await client.fetch('http://web/')).text() },
        {
          label: 'undici.request with client.dispatcher',
          micros: 0,
          send: async () => (await request('http://web/', { dispatcher })).body.text(),
        },
      ]
      // The first rounds warm the code up.
      for (let round = -10; round < rounds; round++)
        // Each way pays for some garbage of the previous one, so each follows both others equally often.
        for (const way of [baseline, ...(round % 2 === 0 ? others : others.toReversed())]) {
          await cpuMicrosOf(way.send, size / 3)
          const micros = await cpuMicrosOf(way.send, size)
          if (round >= 0) way.micros += micros / rounds
        }
      await registration.deregister()
      for (const { label, micros } of [baseline, ...others])
        row(
          'fetch',
          `CPU of a GET: ${label}`,
          `${micros.toFixed(0)} µs`,
          `${(micros / baseline.micros).toFixed(2)} of the global fetch`,
        )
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
