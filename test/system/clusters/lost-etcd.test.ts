import fs from 'node:fs'
import path from 'node:path'
import { setTimeout } from 'node:timers/promises'
import t from 'tap'
import type { ClusterAgent } from '../../support/cluster-agent.js'
import { startCluster } from '../../support/cluster.js'
import { killAll } from '../../support/processes.js'
import { temporaryDirectory } from '../../support/temporary-directory.js'
import { until } from '../../support/until.js'
import { rawValue } from './raw-value.js'

/** Ways for etcd to fail while its agent continues to run. The file `broken` prevents etcd from starting. */
const failures: Readonly<Record<string, (server: ClusterAgent, broken: string) => void>> = {
  'is frozen': server => {
    killAll(server.etcd, 'SIGSTOP')
  },
  'cannot start again': (server, broken) => {
    fs.writeFileSync(broken, '')
    killAll(server.etcd)
  },
}

for (const [name, inject] of Object.entries(failures))
  void t.test(`a client agent switches servers when the etcd of its server ${name}`, async t => {
    const program = path.join(temporaryDirectory(t), 'etcd')
    const broken = `${program}.broken`
    const script = `[ "$1" != --version ] && [ -e ${broken} ] && echo 'no space left on device' >&2 && exit 1`
    fs.writeFileSync(program, `#!/bin/sh\n${script}\nexec etcd "$@"\n`, { mode: 0o755 })
    const conf = { 'etcd.json': { store: { etcd: { program } } } }
    const cluster = await startCluster(t, { servers: 3, clients: 1, conf })
    const [client] = cluster.clients
    if (client === undefined) throw new Error('no client')

    // Only the server that gets this request logs its failure.
    await client.api('/v1/kv/which-server?dc=nowhere')
    const current = await until('the server of the client agent is known', () =>
      cluster.servers.find(one => one.output.includes('which-server')),
    )
    const other = cluster.servers.find(one => one !== current)
    if (other === undefined) throw new Error('no other server')
    await client.put('/v1/kv/watched', 'old')
    const index = (await client.api('/v1/kv/watched')).headers.get('x-consul-index') ?? ''
    const blocked = client.api(`/v1/kv/watched?raw&index=${index}&wait=50s`)
    await client.dig('web.service.consul')

    inject(current, broken)
    // A write in the first 40 ms may reach the frozen etcd, and then has an unknown outcome.
    await setTimeout(50)
    const startedAt = performance.now()
    const results = await Promise.all([client.put('/v1/kv/once?cas=0', 'a'), rawValue(client, 'watched')])
    t.comment(`write and read: ${Math.round(performance.now() - startedAt)} ms`)
    t.strictSame(results, ['true', 'old'])
    t.match(current.output, 'sending client agents to other servers')

    await other.put('/v1/kv/watched', 'new')
    t.equal(await (await blocked).text(), 'new', 'a blocking query has moved too')
    await client.put('/v1/agent/service/register', { Name: 'web', Port: 80 })
    await until(
      'the service is synced and in DNS',
      async () => (await client.dig('web.service.consul')).status === 'NOERROR',
    )

    fs.rmSync(broken, { force: true })
    current.resume()
    await until('the server is back', () => current.output.includes('no longer sending client agents'))
  })
