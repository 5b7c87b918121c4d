import { startChild } from './support/printing-child.js'
import { row, quantiles } from './support/row.js'
import { withSingleServer } from './support/single-server.js'
import { WaitingClients } from './support/waiting-clients.js'
import { ms } from './support/wrk.js'

const rounds = 5

/** Measures how fast one write wakes many blocking queries on one key, against a bare node:http server. */
export async function run(count = 10_000): Promise<void> {
  let ours: readonly number[] = []
  await withSingleServer({ 'limits.json': { limits: { http_max_conns_per_client: 2 * count } } }, async agent => {
    await agent.put('/v1/kv/key', 'v')
    const clients = await WaitingClients.open(agent.address, 8500, count)
    ours = await medianRound(
      clients,
      async () => {
        const index = (await agent.api('/v1/kv/key')).headers.get('x-consul-index')
        clients.send(`/v1/kv/key?index=${index}&wait=300s`)
      },
      round => agent.put('/v1/kv/key', `v${round}`),
    )
    clients.close()
  })
  const child = await startChild('bare-blocked', [])
  try {
    const port = Number(child.line)
    const clients = await WaitingClients.open('127.0.0.1', port, count)
    const body = JSON.stringify([
      { LockIndex: 0, Key: 'key', Flags: 0, Value: 'djE=', CreateIndex: 10, ModifyIndex: 20 },
    ])
    const bare = await medianRound(
      clients,
      async () => {
        clients.send('/v1/kv/key')
      },
      () => fetch(`http://127.0.0.1:${port}/`, { method: 'PUT', body }),
    )
    clients.close()
    row(
      'blocked',
      `${count.toLocaleString('en')} blocking queries on one key: a write reaches half`,
      ms(quantiles(ours).median),
      `bare node:http ${ms(quantiles(bare).median)}`,
    )
    row(
      'blocked',
      `${count.toLocaleString('en')} blocking queries on one key: a write reaches all`,
      ms(Math.max(...ours)),
      `bare node:http ${ms(Math.max(...bare))}`,
    )
  } finally {
    await child.stop()
  }
}

/** Returns the round with the median time for its last client. */
async function medianRound(
  clients: WaitingClients,
  sendQueries: () => Promise<void>,
  wake: (round: number) => Promise<unknown>,
): Promise<readonly number[]> {
  const all: (readonly number[])[] = []
  for (let round = 0; round < rounds; round++) {
    await sendQueries()
    // There is no signal that the server has read all requests. Too short a wait would show in the first round.
    await new Promise(resolve => setTimeout(resolve, 1500))
    all.push(await clients.timeResponses(() => wake(round)))
  }
  return all.sort((a, b) => Math.max(...a) - Math.max(...b))[Math.floor(rounds / 2)] ?? []
}
