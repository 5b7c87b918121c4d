import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import type { Test } from 'tap'
import { startCluster } from '../../support/cluster.js'
import { startNetwork } from '../../support/net.js'
import { newRandom, seeded, testSeed } from '../../support/seeded.js'
import { until } from '../../support/until.js'
import { check } from './checker.js'
import { injectFaults } from './faults.js'
import { staleReadViolations } from './stale-reads.js'
import { readOnce, runClient, runStaleClient, type Workload, type Recording } from './workers.js'

/** The length of the recording: `HISTORY_SECONDS`. */
export const defaultSeconds = Number(process.env.HISTORY_SECONDS ?? 20)

/**
 * Asserts that reads and writes through three servers and a client agent are linearizable while faults are injected
 * into the servers. `conf` has the config files of all agents.
 */
export async function assertLinearizable(
  t: Test,
  { seconds, conf = {} }: { readonly seconds: number; readonly conf?: Readonly<Record<string, unknown>> },
): Promise<void> {
  const network = await startNetwork(t, 4)
  const cluster = await startCluster(t, {
    servers: 3,
    clients: 1,
    hosts: network.hosts,
    flags: ['-log-level=debug'],
    conf,
  })
  const [first] = cluster.servers
  if (first === undefined) throw new Error('no server')
  await until(`the node of ${first.name} is registered`, async () =>
    (await first.get<readonly { Node: string }[]>('/v1/catalog/nodes')).some(({ Node }) => Node === first.name),
  )
  const sessions: string[] = []
  // The sessions have no checks, so that no fault invalidates them.
  while (sessions.length < 2)
    sessions.push(
      (
        JSON.parse(await first.put('/v1/session/create', { LockDelay: '0s', Checks: [], NodeChecks: [] })) as {
          ID: string
        }
      ).ID,
    )

  const startedAt = performance.now()
  const recording: Recording = { operations: [], stale: [], written: new Set(), errors: new Map() }
  const random = newRandom()
  const isWithin = (limit: number): boolean => performance.now() - startedAt < limit * 1000
  const answered = (): number => recording.operations.filter(operation => operation.output !== undefined).length
  const hasEnough = (): boolean =>
    answered() > 50
    && recording.stale.length > 10
    && cluster.servers.some(({ output }) => output.includes('acquired the read lease'))
  const workload: Workload = {
    sessions,
    random,
    // On a busy machine, a restart of all servers can take the whole time. The clients then continue after the faults.
    running: () => isWithin(seconds) || (!hasEnough() && isWithin(seconds + 120)),
    // New keys every few seconds limit the length of each key's history. Two keys last for the whole run.
    keys: () => {
      const epoch = Math.floor((performance.now() - startedAt) / 4000)
      return [0, 1, 2, 3]
        .map(number => `history/${epoch}/${number}`)
        .concat(random() < 0.05 ? ['history/long/0', 'history/long/1'] : [])
    },
  }
  const injecting = injectFaults(cluster, network, { random: seeded(testSeed + 1), running: () => isWithin(seconds) })
  await Promise.all([
    ...Array.from({ length: 9 }, (_, number) =>
      runClient(`c${number}`, cluster.servers[number % 3]?.address ?? '', workload, recording),
    ),
    // Enough clients for the client agent to forward their reads and writes in batches.
    ...Array.from({ length: 6 }, (_, number) =>
      runClient(`app${number}`, cluster.clients[0]?.address ?? '', workload, recording),
    ),
    ...cluster.servers.map((server, number) => runStaleClient(`old${number}`, server.address, workload, recording)),
  ])
  const faultLog = await injecting
  await cluster.leader()
  const keys = [...new Set(recording.operations.map(operation => operation.key))].sort()
  for (const server of cluster.servers) {
    for (const key of keys)
      recording.operations.push(
        await until(`${server.name} returns the final value of ${key}`, () =>
          readOnce(`end of ${server.name}`, server.address, key),
        ),
      )
  }

  const known = answered()
  t.comment(
    `${known} operations with a response, ${recording.operations.length - known} without, ${recording.stale.length} stale reads, on ${keys.length} keys; faults:\n${faultLog.join('\n')}`,
  )
  const leasesAcquired = cluster.servers.map(({ output }) => output.split('acquired the read lease').length - 1)
  const leasesRevoked = cluster.servers.map(({ output }) => output.split('revoked the read lease').length - 1)
  t.comment(`read lease acquisitions: ${leasesAcquired.join(', ')}; revocations: ${leasesRevoked.join(', ')}`)
  t.ok(
    leasesAcquired.some(times => times > 0),
    'a server acquired the read lease',
  )
  t.comment(`errors: ${JSON.stringify(Object.fromEntries(recording.errors))}`)
  const verdict = check(recording.operations)
  t.equal(verdict.verdict, 'linearizable', 'why' in verdict ? `${verdict.key}: ${verdict.why}` : '')
  t.strictSame(staleReadViolations(recording.stale, recording.written), [])
  t.ok(known > 50, 'enough operations completed')
  t.ok(recording.stale.length > 10)
  if (!t.passing()) {
    const file = path.join(os.tmpdir(), `muster-history-${testSeed}.json`)
    fs.writeFileSync(
      file,
      JSON.stringify({
        seed: testSeed,
        seconds,
        harmed: faultLog,
        operations: recording.operations,
        stale: recording.stale,
      }),
    )
    t.comment(
      `the history is in ${file}; TEST_SEED=${testSeed} HISTORY_SECONDS=${defaultSeconds} repeats the same faults`,
    )
  }
}
