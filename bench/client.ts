import path from 'node:path'
import { runForNumber, withBaselines } from './support/baselines.js'
import { compare, withSides, wrk, type Probe } from './support/compare.js'
import { puts } from './support/wrk.js'
import { results } from './support/row.js'

const key = '/v1/kv/bench/7'
const health = '/v1/health/service/few?passing'

/** `hops` is the number of processes that a request passes before the one that responds. */
const cases = [
  { agent: 'local', label: 'PUT /v1/kv', target: key, connections: 1, hops: 1 },
  { agent: 'local', label: 'PUT /v1/kv', target: key, connections: 32, hops: 1 },
  { agent: 'local', label: 'GET /v1/kv', target: key, connections: 1, hops: 1 },
  { agent: 'local', label: 'GET /v1/kv', target: key, connections: 32, hops: 1 },
  { agent: 'local', label: 'health query', target: health, connections: 32, hops: 1 },
  { agent: 'local', label: 'cached health query', target: `${health}&cached`, connections: 32, hops: 0 },
  { agent: 'server', label: 'PUT /v1/kv', target: key, connections: 64, hops: 0 },
  { agent: 'server', label: 'GET /v1/kv', target: key, connections: 64, hops: 0 },
] as const

/**
 * Measures requests to a client agent and a follower of three servers. The baseline is a chain of as many node:http
 * processes, followed for writes by etcd with one transaction for all connections.
 */
export const run = (): Promise<void> =>
  withSides('cluster', sides =>
    withBaselines(async baselines => {
      const socket = path.join(sides.ours.server.dataDir, 'etcd', 'client:0')
      for (const { agent, label, target, connections, hops } of cases) {
        const isWrite = label.startsWith('PUT')
        const last = await baselines.startWithSameResponse(sides.ours.server.url + target)
        const first = hops === 0 ? last : await baselines.start('bare-hop', last)
        const load = (url: string): Probe => wrk({ url: url + target, connections, ...(isWrite && { lua: puts }) })
        const etcd: Probe = seconds => runForNumber('bare-calls', socket, connections, seconds * 1000)
        const rate = compare(
          `${agent === 'local' ? 'client agent' : 'follower'}: ${label}, ${connections} connection${connections === 1 ? '' : 's'}`,
          sides,
          deployment => load(deployment[agent].url),
          [load(`http://127.0.0.1:${first}`), ...(isWrite ? [etcd] : [])],
        )
        if (isWrite && agent === 'server') results.costs.writeRate = rate
      }
    }),
  )
