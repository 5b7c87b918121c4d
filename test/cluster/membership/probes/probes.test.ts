import t, { type Test } from 'tap'
import { probeMethods, proofOfServer } from '../../../../src/cluster/membership/probes/probe-messages.js'
import { reconcile } from '../../../../src/cluster/membership/reconcile-task.js'
import { openToAgents } from '../../../../src/cluster/index.js'
import { fieldsOf } from '../../../../src/lib/data/plain-data.js'
import { errorCode } from '../../../../src/lib/errors.js'
import { hours } from '../../../../src/lib/time/duration.js'
import { RecordingLog } from '../../../support/recording-log.js'
import { pass } from '../samples.js'
import { idOf, memoryCluster } from './cluster.js'

/** A lease of 8 s, and the leader's two passes of 100 ms. */
const leaseMs = 8300

function endedBetween(t: Test, ended: Record<string, number>, names: readonly string[], from: number, to: number) {
  t.strictSame(Object.keys(ended).sort(), names)
  for (const [name, ms] of Object.entries(ended)) t.ok(ms >= from && ms <= to, `${name} after ${ms} ms`)
}

for (const servers of [1, 3]) {
  const size = { servers, clients: 5 }

  void t.test(
    `with ${servers} server(s), a node whose host or agent dies is marked as failed within its liveness lease TTL`,
    async t => {
      const cluster = await memoryCluster(t, size)
      cluster.powerOff('c1')
      cluster.kill('c2')
      endedBetween(t, await cluster.watch(20_000), ['c1', 'c2'], 5000, leaseMs)
    },
  )

  void t.test(`with ${servers} server(s), no member is marked failed if all liveness leases are revoked`, async t => {
    const cluster = await memoryCluster(t, size)
    const { catalog, clock, serverNames, clientNames } = cluster
    // Without probes, as behind a firewall, only the restored liveness markers stop the client agents from failing.
    for (const { end } of cluster.clients.values())
      end.server.handle(probeMethods.probe.name, openToAgents, () => Promise.resolve({ proof: '' }))
    const marks = [...serverNames, ...clientNames].flatMap(name => catalog.livenessMarkers.get(idOf(name)) ?? [])
    await Promise.all(marks.map(({ lease, ttl }) => catalog.revoke(lease, ttl)))
    const unmarked = () => clientNames.filter(name => catalog.livenessMarkers.get(idOf(name)) === undefined)
    t.strictSame(unmarked(), clientNames)
    await clock.advance(400)
    t.strictSame(unmarked(), [], 'the liveness markers are restored before the next heartbeats')
    const index = catalog.members.topics.all().index
    t.strictSame(await cluster.watch(20_000), {})
    t.equal(catalog.members.topics.all().index, index, 'no member was even listed as silent')
  })

  void t.test(
    `with ${servers} server(s), agents that only another client agent can reach are marked as failed after ten minutes`,
    async t => {
      const cluster = await memoryCluster(t, size)
      const four = ['c1', 'c2', 'c3', 'c4']
      cluster.cut(four, cluster.serverNames)
      t.strictSame(await cluster.watch(15_000), {})
      t.strictSame(cluster.clientNames.map(cluster.statusOf), ['silent', 'silent', 'silent', 'silent', 'alive'])
      t.match(cluster.catalog.checks.get('c1', 'serfHealth'), { status: 'passing', output: /checks are frozen/ })
      const listed = cluster.client('c5').membership.members()
      t.equal(listed.find(({ name }) => name === 'c1')?.absence?.reason, 'silent', 'client agents list it too')
      endedBetween(t, await cluster.watch(610_000), four, 585_000, 600_000)
    },
  )

  void t.test(
    `with ${servers} server(s), if all client agents become unreachable, they are marked as failed only after a minute`,
    async t => {
      const cluster = await memoryCluster(t, size)
      cluster.cut(cluster.clientNames, cluster.serverNames)
      endedBetween(t, await cluster.watch(80_000), cluster.clientNames, 60_000, 67_000)
    },
  )

  void t.test(
    `with ${servers} server(s), after a partition from all client agents heals, only a dead node is marked as failed`,
    async t => {
      const cluster = await memoryCluster(t, size)
      cluster.cut(cluster.clientNames, cluster.serverNames)
      t.strictSame(await cluster.watch(30_000), {})
      cluster.network.heal()
      cluster.powerOff('c3')
      endedBetween(t, await cluster.watch(15_000), ['c3'], 0, leaseMs)
      t.strictSame(cluster.clientNames.map(cluster.statusOf), ['alive', 'alive', 'failed', 'alive', 'alive'])
      t.equal(cluster.catalog.checks.get('c1', 'serfHealth')?.output, 'Agent alive and reachable')
    },
  )
}

void t.test(
  'a client agent whose host rejects connections is marked as failed, even if it is the only client agent',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 1 })
    cluster.kill('c1')
    endedBetween(t, await cluster.watch(20_000), ['c1'], 5000, leaseMs)
  },
)

void t.test(
  'a server that still gets other heartbeats marks a dead node as failed, even if all indirect probes hang',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 3 })
    for (const { end } of cluster.clients.values())
      end.server.handle(probeMethods.witness.name, openToAgents, () => new Promise(() => undefined))
    cluster.powerOff('c1')
    endedBetween(t, await cluster.watch(20_000), ['c1'], 5000, leaseMs)
  },
)

void t.test(
  'a node reachable only via client agents can be force-left, and is marked as failed within a lease TTL of dying',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 3 })
    cluster.cut(['c1', 'c2'], ['s1'])
    t.strictSame(await cluster.watch(20_000), {})
    await cluster.membership.forceLeave('c2', false)
    t.equal(cluster.statusOf('c2'), 'left')
    cluster.powerOff('c1')
    const { c1 = Infinity } = await cluster.watch(20_000)
    t.ok(c1 <= leaseMs, `after ${c1} ms`)
  },
)

void t.test('a dead node is marked as failed even if another agent responds at its address', async t => {
  const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
  cluster.kill('c1')
  const [, ended] = await Promise.all([cluster.start('c1', { id: idOf('c9'), name: 'c9' }), cluster.watch(20_000)])
  endedBetween(t, ended, ['c1'], 5000, leaseMs)
})

void t.test(
  "an agent that probes a dead node for the servers cannot fake the node's response, even by replaying an old one",
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    const { end } = cluster.client('c2')
    const probe = (host: string, nonce: string) => end.client.call(`${host}:8301`, probeMethods.probe.name, { nonce })
    const [old] = await Promise.all([probe('10.0.1.1', 'earlier'), cluster.clock.advance(10)])
    let lies = 0
    end.server.handle(probeMethods.witness.name, openToAgents, async body => {
      const { proof } = fieldsOf(lies++ % 2 === 0 ? old : await probe('10.0.1.2', String(fieldsOf(body).nonce)))
      return { proofs: [proof] }
    })
    cluster.powerOff('c1')
    endedBetween(t, await cluster.watch(20_000), ['c1'], 5000, leaseMs)
    t.ok(lies > 0)
  },
)

void t.test(
  'a client agent probes other agents only at the request of a server, and only if they are known members',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    const { client } = cluster.open('c7')
    const request = async (key: string, ids: readonly string[]) => {
      const body = { ids, nonce: 'n', proof: proofOfServer(key, 'n', ids) }
      const response = client.call('10.0.1.1:8301', probeMethods.witness.name, body).catch(errorCode)
      await cluster.clock.advance(100)
      return response
    }
    t.equal(await request(`key of ${idOf('c2')}`, [idOf('c2')]), 'CLUSTER_SERVERS_ONLY')
    t.match(await request(`key of ${idOf('c1')}`, [idOf('c2'), '10.0.1.7:8301']), { proofs: [/^.{43}$/, /^$/] })
  },
)

void t.test(
  'a running server that stops renewing its liveness lease is not marked as failed, but client agents avoid it',
  async t => {
    const cluster = await memoryCluster(t, { servers: 3, clients: 1 })
    void cluster.servers[2]?.membership.announceRestart({ grace: 0, leaves: false })
    t.strictSame(await cluster.watch(20_000), {})
    t.equal(cluster.statusOf('s3'), 'silent')
    t.strictSame(
      cluster
        .client('c1')
        .membership.servers()
        .map(({ name }) => name),
      ['s1', 's2'],
    )
  },
)

for (const leaves of [false, true]) {
  void t.test(
    `a restarting node counts as alive for its grace period, and is then marked as ${leaves ? 'left' : 'failed'}`,
    async t => {
      const cluster = await memoryCluster(t, { servers: 3, clients: 3 })
      for (const name of ['c1', 'c2']) {
        const announced = cluster.client(name).membership.announceRestart({ grace: 30_000, leaves })
        await Promise.all([announced, pass(cluster.clock, 0)])
        cluster.kill(name)
      }
      t.strictSame(await cluster.watch(20_000), {})
      t.strictSame(cluster.clientNames.map(cluster.statusOf), ['restarting', 'restarting', 'alive'])
      const [, ended] = await Promise.all([cluster.start('c1'), cluster.watch(20_000)])
      endedBetween(t, ended, ['c2'], 9700, 10_300)
      t.strictSame(cluster.clientNames.map(cluster.statusOf), ['alive', leaves ? 'left' : 'failed', 'alive'])
    },
  )
}

void t.test(
  'with leave_after_restart_grace, a node that never returns from a restart is marked as left despite a live lease',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    const { catalog, clock } = cluster
    await Promise.all([cluster.client('c1').membership.announceRestart({ grace: 1000, leaves: true }), pass(clock, 0)])
    cluster.kill('c1')
    await cluster.watch(2000)
    t.ok(catalog.livenessMarkers.get(idOf('c1')), 'the liveness lease outlasts the grace period')
    const deps = { catalog, clock, countsAsAlive: () => false, reconnectTimeout: hours(72), log: new RecordingLog() }
    await reconcile(deps, new AbortController().signal)
    await cluster.watch(20_000)
    t.equal(cluster.statusOf('c1'), 'left')
  },
)

void t.test(
  'with leave_after_restart_grace, the only client agent is marked as left if it never returns from a restart',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 1 })
    const announced = cluster.client('c1').membership.announceRestart({ grace: 10_000, leaves: true })
    await Promise.all([announced, pass(cluster.clock, 0)])
    cluster.powerOff('c1')
    await cluster.watch(90_000)
    t.equal(cluster.statusOf('c1'), 'left')
  },
)

void t.test(
  'an agent that dies after completing a restart is marked as failed without the restart grace period',
  async t => {
    const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
    const announced = cluster.client('c1').membership.announceRestart({ grace: 30_000, leaves: false })
    await Promise.all([announced, pass(cluster.clock, 0)])
    cluster.kill('c1')
    await Promise.all([cluster.start('c1'), pass(cluster.clock, 0)])
    cluster.kill('c1')
    endedBetween(t, await cluster.watch(20_000), ['c1'], 5000, leaseMs)
  },
)

void t.test('servers that are too busy mark no silent agent as failed until they have caught up', async t => {
  const cluster = await memoryCluster(t, { servers: 3, clients: 5 })
  cluster.powerOff('c1')
  for (let second = 0; second < 30; second++) {
    cluster.clock.stall(1100)
    t.strictSame(await cluster.watch(400), {})
  }
  t.ok(cluster.servers.some(({ log }) => log.lines.some(({ message }) => message.includes('too busy'))))
  endedBetween(t, await cluster.watch(20_000), ['c1'], 3000, leaseMs)
})

void t.test('servers that are always too busy mark a silent agent as failed after ten minutes', async t => {
  const cluster = await memoryCluster(t, { servers: 1, clients: 2 })
  cluster.powerOff('c1')
  const startedAt = cluster.clock.monotonic()
  while (cluster.statusOf('c1') !== 'failed' && cluster.clock.monotonic() - startedAt < 700_000) {
    cluster.clock.stall(1100)
    await cluster.clock.advance(1000)
  }
  const took = cluster.clock.monotonic() - startedAt
  t.ok(took > 600_000 && took < 630_000, `after ${took} ms`)
})

/** Stalls the servers for `ms` in every three seconds. Returns the milliseconds after which each member failed. */
async function failuresDuringStalls(cluster: Awaited<ReturnType<typeof memoryCluster>>, ms: number) {
  const ended: Record<string, number> = {}
  for (let passed = 3000; passed <= 45_000; passed += 3000) {
    cluster.clock.stall(ms)
    for (const name of Object.keys(await cluster.watch(3000 - ms))) ended[name] ??= passed
  }
  return ended
}

for (const servers of [1, 3])
  for (const stallMs of [1100, 2000, 2500])
    void t.test(
      `${servers} server(s) that stall for ${stallMs} ms in 3 s fail an agent whose port is closed`,
      async t => {
        const cluster = await memoryCluster(t, { servers, clients: 4 })
        cluster.kill('c1')
        cluster.powerOff('c2')
        endedBetween(t, await failuresDuringStalls(cluster, stallMs), ['c1'], 6000, 24_000)
      },
    )

void t.test('a closed port proves nothing to a busy server if a firewall closes those of live agents too', async t => {
  const cluster = await memoryCluster(t, { servers: 1, clients: 3 })
  for (const name of ['c2', 'c3']) cluster.client(name).end.close()
  cluster.kill('c1')
  t.strictSame(await failuresDuringStalls(cluster, 1100), {})
})

void t.test('while silent agents return one by one, only an agent whose port is closed fails', async t => {
  const cluster = await memoryCluster(t, { servers: 1, clients: 7 })
  const waiting = new Set(cluster.clientNames.slice(2))
  const nextSuspect = () => [...waiting].find(name => cluster.catalog.livenessMarkers.get(idOf(name)) === undefined)
  cluster.kill('c2')
  for (const name of waiting) {
    void cluster.client(name).membership.close()
    cluster.client(name).end.server.handle(probeMethods.probe.name, openToAgents, () => new Promise(() => undefined))
  }
  const ended = {}
  while (waiting.size > 0) {
    Object.assign(ended, await cluster.watch(1500))
    const name = nextSuspect()
    if (name === undefined || !waiting.delete(name)) continue
    cluster.kill(name)
    void cluster.start(name)
  }
  t.strictSame(Object.keys(ended), ['c2'])
  t.strictSame(Object.keys(await cluster.watch(10_000)), ['c2'])
})
