import { program } from '../test/support/agent-process.js'
import { Cluster, populate } from '../test/support/cluster.js'
import { WatchingClients } from '../test/support/watching-clients.js'
import { commandOf } from './support/launch.js'
import { quantiles, results, row } from './support/row.js'
import { ms } from './support/wrk.js'
import { cpuSeconds, residentMegabytes } from './support/memory.js'

const count = 2000
const changes = 20

/** Measures how fast one change reaches many watchers of a service, spread over three servers. */
export async function run(): Promise<void> {
  const cluster = new Cluster()
  let clients: WatchingClients | undefined
  try {
    await populate(cluster, {
      servers: 3,
      command: commandOf(program),
      flags: ['-log-level=warn'],
      conf: { 'limits.json': { limits: { http_max_conns_per_client: 2 * count } } },
    })
    const [first] = cluster.servers
    if (first === undefined) throw new Error('no server')
    await first.put('/v1/agent/service/register', { Name: 'watched', Port: 1 })
    const total = (measure: (pid: number) => number): number =>
      cluster.servers.reduce((sum, { pid = 0 }) => sum + measure(pid), 0)
    const megabytes = total(residentMegabytes)
    let onPort = (_port: number): void => undefined
    clients = await WatchingClients.open(
      cluster.servers.map(({ address }) => address),
      count,
      index => `/v1/health/service/watched?stale&index=${index}&wait=60s`,
      ({ body }) => {
        onPort(Number(/"Port":\s*(\d+)/.exec(body)?.[1] ?? 0))
      },
    )
    const cpu = total(cpuSeconds)
    const last: number[] = []
    for (let port = 2; port < 2 + changes; port++) {
      // There is no signal that the servers have read all requests. A watcher that is not yet blocking would count as
      // late.
      await new Promise(resolve => setTimeout(resolve, 500))
      let missing = count
      const all = new Promise<void>(resolve => {
        onPort = seen => {
          if (seen === port && --missing === 0) resolve()
        }
      })
      const startedAt = performance.now()
      await first.put('/v1/agent/service/register', { Name: 'watched', Port: port })
      await all
      last.push(performance.now() - startedAt)
    }
    results.costs.watchMegabytes = (total(residentMegabytes) - megabytes) / count
    results.costs.deliverySeconds = (total(cpuSeconds) - cpu) / (count * changes)
    const { median } = quantiles(last)
    row(
      'watchers',
      `${count.toLocaleString('en')} watchers, three servers: a change reaches all`,
      ms(median),
      `slowest of ${changes}: ${ms(Math.max(...last))}, ${clients.errors} errors; goal <= 100 ms`,
    )
  } finally {
    clients?.close()
    await cluster.close()
  }
}
