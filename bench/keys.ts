import { benchKey, writeKeys } from './support/many-keys.js'
import { withSingleServer } from './support/single-server.js'
import { residentMegabytes } from './support/memory.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'
import { ms } from './support/wrk.js'

const count = 100_000

/** Measures write time, startup time, memory and prefix listings with many keys. */
export async function run(): Promise<void> {
  await withSingleServer({}, async agent => {
    const before = residentMegabytes(agent.pid ?? 0)
    const written = await timed(() => writeKeys(agent.url, count))
    row('keys', `writing ${count.toLocaleString('en')} keys in transactions of 64`, ms(written), '')
    await agent.stop()
    const startedAt = performance.now()
    await agent.start()
    await timeUntil(async () => (await agent.api(`/v1/kv/${benchKey(count - 1)}`)).status === 200)
    row('keys', 'restart until the last key is served', ms(performance.now() - startedAt), 'goal <= 2000 ms')
    row(
      'keys',
      'resident memory after the restart',
      `${residentMegabytes(agent.pid ?? 0).toFixed(0)} MB`,
      `without them ${before.toFixed(0)} MB`,
    )
    for (const [label, target] of [
      ['reading all entries (?recurse)', '/v1/kv/?recurse'],
      ['listing all keys (?keys)', '/v1/kv/?keys'],
      ['listing keys up to a separator', '/v1/kv/bench/?keys&separator=/'],
      ['reading a prefix of 100', `/v1/kv/${benchKey(0).replace(/[^/]*$/, '')}?recurse`],
    ] as const) {
      const times: number[] = []
      for (let i = 0; i < 5; i++) times.push(await timed(async () => (await agent.api(target)).arrayBuffer()))
      row('keys', label, ms(times.sort((a, b) => a - b)[2] ?? Number.NaN), '')
    }
    const put = await timed(async () => {
      for (let i = 0; i < 200; i++) await agent.put(`/v1/kv/${benchKey(i)}`, 'new')
    })
    row('keys', 'one PUT among them', ms(put / 200), '')
  })
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedAt = performance.now()
  await work()
  return performance.now() - startedAt
}
