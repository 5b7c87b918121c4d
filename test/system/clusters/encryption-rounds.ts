import fs from 'node:fs'
import path from 'node:path'
import type { Test } from 'tap'
import { startCluster, type Cluster } from '../../support/cluster.js'
import { testKeys } from '../../support/identity.js'
import { until } from '../../support/until.js'
import { Writers } from './writers.js'

/** Agent settings for each round in docs/encryption.md. All agents finish one round before any starts the next. */
export const rounds = {
  plaintext: {},
  acceptsBoth: { encrypt: testKeys.one, encrypt_verify_incoming: false, encrypt_verify_outgoing: false },
  encrypts: { encrypt: testKeys.one, encrypt_verify_incoming: false },
  requiresEncryption: { encrypt: testKeys.one },
} as const

/**
 * Applies each round to three servers and a client agent by rolling restart, while clients write and read through every
 * agent. Asserts that no request fails and no acknowledged write is lost.
 */
export async function rollOutRounds(t: Test, [first, ...others]: readonly [object, ...object[]]): Promise<void> {
  const cluster = await startCluster(t, { servers: 3, clients: 1, conf: { 'encrypt.json': first } })
  const [server] = cluster.servers
  if (server === undefined) throw new Error('no server')
  await waitForRaftEncryption(cluster, first)
  const writers = new Writers(cluster.agents)
  for (const settings of others) await rollingRestart(cluster, writers, settings)
  await waitForRaftEncryption(cluster, others.at(-1) ?? first)
  await writers.verify(t, server)
}

async function rollingRestart(cluster: Cluster, writers: Writers, settings: object): Promise<void> {
  for (const agent of cluster.agents)
    await writers.whileDrained(agent, async () => {
      await agent.stop()
      agent.write('encrypt.json', settings)
      if (!('encrypt' in settings)) fs.rmSync(path.join(agent.dataDir, 'serf/local.keyring'), { force: true })
      await agent.start()
      await until(`${agent.name} accepts writes`, async () => (await agent.api('/v1/agent/ready')).ok)
      await until(
        'all servers vote and have caught up',
        async () => (await agent.get<{ Healthy: boolean }>('/v1/operator/autopilot/health')).Healthy,
      )
    })
}

/** Waits until every server reports the Raft encryption state that the settings require. */
const waitForRaftEncryption = (cluster: Cluster, settings: object): Promise<unknown> =>
  until('Raft has the expected encryption state', async () => {
    const seen = await Promise.all(
      cluster.servers.map(one => one.get<{ Stats: { raft: Record<string, string> } }>('/v1/agent/self')),
    )
    return seen.every(({ Stats }) => Stats.raft.encrypted === String('encrypt' in settings))
  })
