import type { Catalog } from '../../catalog/index.js'
import { HashMonitor, type Formation } from '../../cluster/index.js'
import { MusterError } from '../../lib/errors.js'
import type { EtcdProcess } from '../../store/etcd/supervisor/index.js'
import { EtcdHasher } from '../../store/index.js'
import { hashProblems } from '../problems/hash-problems.js'
import type { RoleDeps } from './role.js'
import { ServerCalls } from './server-calls.js'

const method = 'servers/hash'
const callTimeoutMs = 60_000

interface HashSources {
  readonly catalog: Catalog
  readonly formation: Pick<Formation, 'operator' | 'servers'>
  readonly etcdProcess: Pick<EtcdProcess, 'endpoint' | 'onState'>
  /** Restarts the agent within its process. */
  readonly restart: () => void
}

/** Serves the hash of this server's etcd data to the other servers, and compares it with theirs. */
export function startHashComparison(deps: RoleDeps, sources: HashSources): void {
  const { catalog, formation, etcdProcess, restart } = sources
  const { nodeId, problems, clock, log, closers } = deps
  const hasher = new EtcdHasher({ endpoints: [etcdProcess.endpoint] })
  const calls = new ServerCalls(deps, catalog)
  calls.handle(method, request => hasher.hashAt(request.number('revision')))
  const monitor = new HashMonitor({
    prepare: async () => {
      // The other servers accept calls only with the cluster key, which is in the catalog.
      await catalog.barrier()
      const { servers } = await formation.operator.raft()
      const voters = servers.filter(({ voter }) => voter)
      if (!voters.some(({ id }) => id === nodeId)) throw new MusterError('STORE_NO_LEADER', 'this server is no voter')
      return { revision: await hasher.latestRevision(), voters }
    },
    hashOf: async ({ id }, revision) => {
      if (id === nodeId) return hasher.hashAt(revision)
      // The address in the catalog may be what is damaged.
      const server = formation.servers().find(known => known.id === id)
      const response = server && (await calls.call(server, method, { revision }, callTimeoutMs))
      return response && { hash: response.number('hash'), compactRevision: response.number('compactRevision') }
    },
    onRepaired: id => {
      if (id !== nodeId) return
      // The catalog in memory was loaded from the damaged copy, and no event corrects it.
      log.info("this server's etcd data was replaced; restarting to load the catalog again")
      restart()
    },
    clock,
    log: log.child('cluster'),
  })
  etcdProcess.onState(state => {
    if (state === 'running') monitor.compareSoon()
  })
  problems.add(hashProblems(() => monitor.difference))
  closers.add('hash comparison', () => {
    monitor.close()
    hasher.close()
  })
}
