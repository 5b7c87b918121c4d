import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { storeFolder } from '../src/app/startup/data-dir.js'
import { EtcdChannel } from '../src/store/etcd/client/channel.js'
import { methods } from '../src/store/etcd/client/protocol/methods.js'
import { openEtcdStore, openLmdbStore, type StoreEntry } from '../src/store/index.js'
import { program } from '../test/support/agent-process.js'
import type { ClusterAgent } from '../test/support/cluster-agent.js'
import { Cluster } from '../test/support/cluster.js'
import { fill, generateEntries } from './load/data.js'
import { launchArguments } from './support/launch.js'
import { residentMegabytes } from './support/memory.js'
import { options } from './support/options.js'
import { row } from './support/row.js'
import { timeUntil } from './support/until.js'

/** Pauses still count for this many milliseconds after a step, in which the leader's tasks start. */
const settleMs = 1500

/** Runs a step, and records how long it takes and the server's longest pause. */
type Measure = (label: string, step: () => Promise<unknown>) => Promise<void>

type Scenario = (server: ClusterAgent, entries: readonly StoreEntry[], measure: Measure) => Promise<void>

/**
 * Measures the longest pause of the event loop while a server loads a large catalog: at its start, and after etcd
 * has compacted changes that it missed. `--peer` must be a build of muster to be compared.
 */
export async function run(instances = 50_000): Promise<void> {
  const entries = await generateEntries(instances)
  for (const scenario of [onLmdb, onEtcd]) {
    const ours = await runScenario(scenario, program, entries)
    const peer = options.peer?.endsWith('.js') ? await runScenario(scenario, options.peer, entries) : undefined
    for (const [label, { pause, notes }] of ours) {
      const other = peer?.get(label)
      row(
        'load',
        `longest pause, ${instances.toLocaleString('en')} instances: ${label}`,
        `${pause} ms`,
        `${notes}; ${other === undefined ? 'goal <= 100 ms' : `peer ${other.pause} ms, ${other.notes}`}`,
      )
    }
  }
}

async function runScenario(scenario: Scenario, build: string, entries: readonly StoreEntry[]) {
  const cluster = new Cluster()
  const pauses = path.join(os.tmpdir(), `muster-pauses-${process.pid}`)
  const results = new Map<string, { readonly pause: number; readonly notes: string }>()
  try {
    const server = await cluster.add({
      name: 'server',
      role: 'server',
      flags: ['-log-level=error'],
      env: { PAUSE_PROBE: pauses },
      command: [
        process.execPath,
        `--import=${path.resolve('build/bench/support/pause-probe.js')}`,
        ...launchArguments(build),
      ],
    })
    await scenario(server, entries, async (label, step) => {
      fs.writeFileSync(pauses, '')
      const wasRunning = server.running
      const startedAt = performance.now()
      await step()
      const seconds = ((performance.now() - startedAt) / 1000).toFixed(1)
      await sleep(settleMs)
      const lengths = fs.readFileSync(pauses, 'utf8').split('\n').map(Number)
      // The first pause of a process loads the program, and lasts until its first port is open.
      const startup = wasRunning ? '' : `, besides ${lengths.shift()} ms to load the program`
      results.set(label, {
        pause: Math.max(0, ...lengths),
        notes: `done after ${seconds} s${startup}; ${Math.round(residentMegabytes(server.pid ?? 0))} MB`,
      })
    })
    return results
  } finally {
    await cluster.close()
    fs.rmSync(pauses, { force: true })
  }
}

async function startUntilReady(server: ClusterAgent): Promise<void> {
  await server.start()
  await timeUntil(async () => (await server.api('/v1/agent/ready')).ok, 20)
}

const onLmdb: Scenario = async (server, entries, measure) => {
  server.expect = 1
  // The first start fills the compile cache.
  await startUntilReady(server)
  await server.stop()
  await fill(await openLmdbStore({ directory: path.join(server.dataDir, storeFolder) }), entries)
  await measure('start on LMDB', () => startUntilReady(server))
}

const onEtcd: Scenario = async (server, entries, measure) => {
  const directory = path.dirname(server.dataDir)
  const endpoint = `http://${server.address}:2379`
  const connection = { endpoints: [`unix://${path.join(directory, 'client:0')}`] }
  const openStore = () => openEtcdStore({ connection, prefix: 'muster/' })
  const withEtcd = async (clientUrl: string, work: () => Promise<void>): Promise<void> => {
    const flags = [`--listen-client-urls=${clientUrl}`, `--advertise-client-urls=${endpoint}`, '--data-dir=etcd']
    const peerUrl = `--listen-peer-urls=http://${server.address}:2380`
    // A killed etcd leaves its socket behind.
    fs.rmSync(path.join(directory, 'client:0'), { force: true })
    const etcd = spawn('etcd', [...flags, peerUrl, '--max-txn-ops=10000'], { cwd: directory, stdio: 'ignore' })
    await work().finally(() => etcd.kill('SIGKILL') && once(etcd, 'exit'))
  }
  server.write('store.json', { store: { etcd: { endpoints: [endpoint] } } })
  await withEtcd(`${endpoint},unix://client:0`, async () => {
    await fill(openStore(), entries)
    await measure('start on etcd', () => startUntilReady(server))
  })
  // The server cannot reach this etcd, and misses a change of every check.
  await withEtcd('unix://client:0', async () => {
    const checks = entries.filter(({ key }) => key.startsWith('check/'))
    await fill(openStore(), [...checks, ...entries.filter(({ key }) => key === 'node/node-0')])
    const store = openStore()
    const channel = new EtcdChannel(connection)
    await channel.call(methods.compact, { revision: await store.barrier(), physical: true }, { timeout: 60_000 })
    channel.close()
    await store.close()
  })
  const modified = async (): Promise<number | undefined> =>
    (await server.get<{ Node?: { ModifyIndex: number } }>('/v1/catalog/node/node-0?stale')).Node?.ModifyIndex
  const before = await modified()
  await withEtcd(endpoint, () =>
    measure('reload from etcd', () => timeUntil(async () => (await modified()) !== before, 50)),
  )
}
