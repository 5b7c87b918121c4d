import type { Catalog } from '../../catalog/index.js'
import { HashMonitor, type Formation } from '../../cluster/index.js'
import { MusterError } from '../../lib/errors.js'
import type { EtcdProcess } from '../../store/etcd/supervisor/index.js'
import { EtcdHasher } from '../../store/index.js'
import { hashProblems } from '../problems/hash-problems.js'
import type { DamageMark } from './damage-mark.js'
import type { RoleDeps } from './role.js'
import { ServerCalls } from './server-calls.js'
import { done, noFields, RpcMethod } from '../../cluster/rpc/index.js'
import { number, object } from '../../lib/json/decoders.js'

const methods = {
  hash: new RpcMethod('servers/hash', object({ revision: number }), object({ hash: number, compactRevision: number })),
  compare: new RpcMethod('servers/compare-hashes', noFields, done),
}
const callTimeoutMs = 60_000

interface HashSources {
  readonly catalog: Catalog
  readonly formation: Pick<Formation, 'operator' | 'servers'>
  readonly etcdProcess: Pick<EtcdProcess, 'endpoint' | 'onState'>
  readonly damage: DamageMark
}

/** Serves the hash of this server's etcd data to the other servers, and compares it with theirs. */
export function startHashComparison(deps: RoleDeps, sources: HashSources): void {
  const { catalog, formation, etcdProcess, damage } = sources
  const { settings, nodeId, restart, problems, clock, log, closers } = deps
  const hasher = new EtcdHasher({ endpoints: [etcdProcess.endpoint] })
  const calls = new ServerCalls(deps, catalog)
  calls.handle(methods.hash, ({ revision }) => hasher.hashAt(revision))
  calls.handle(methods.compare, () => {
    if (monitor.difference === undefined) monitor.compareSoon()
  })
  const call = async <Request extends object, Response>(
    id: string,
    method: RpcMethod<Request, Response>,
    request: Request,
  ) => {
    // The address in the catalog may be what is damaged.
    const server = formation.servers().find(known => known.id === id)
    return server && calls.call(server, method, request, callTimeoutMs)
  }
  const monitor = new HashMonitor({
    prepare: async () => {
      // The other servers accept calls only with the cluster key, which is in the catalog.
      await catalog.barrier()
      const { servers } = await formation.operator.raft()
      const voters = servers.filter(({ voter }) => voter)
      if (!voters.some(({ id }) => id === nodeId)) throw new MusterError('STORE_NO_LEADER', 'this server is no voter')
      return { revision: await hasher.latestRevision(), voters }
    },
    hashOf: ({ id }, revision) => (id === nodeId ? hasher.hashAt(revision) : call(id, methods.hash, { revision })),
    onCompared: ({ id }, differs) => {
      if (id === nodeId) damage.update(differs)
      // That server would otherwise serve its copy until its own next round. Each round repeats this call.
      else if (differs) call(id, methods.compare, {}).catch(() => undefined)
    },
    onRepaired: id => {
      if (id !== nodeId || damage.isDamaged) return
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
  problems.add(
    hashProblems(() => monitor.difference, damage.isDamaged ? { id: nodeId, node: settings.nodeName } : undefined),
  )
  closers.add('hash comparison', () => {
    monitor.close()
    hasher.close()
  })
}
