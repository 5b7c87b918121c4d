import { grouped } from '../../lib/data/grouped.js'
import {
  nodeContents,
  pushNode,
  syncCause,
  type CatalogReads,
  type CatalogWrites,
  type CheckData,
  type ServiceData,
  type DeniedSyncEntry,
  type SyncRequest,
  type SyncTarget,
} from '../../catalog/index.js'
import type { RpcRequirements, RpcServer } from '../rpc/index.js'
import { encodeCauses, readCauses, syncMethods } from './sync-messages.js'
import type { ServerPool } from './server-pool.js'

/*
 * Both ends of the anti-entropy RPCs, which sync a client agent's local services and checks to the catalog.
 */

/** Entries per RPC: enough to amortize the round trip, few enough that the server can serve others in between. */
const batchSize = 1000
const writeBodyLimit = 16 * 1024 * 1024
/** In ms; longer than a server waits for a leader. */
const timeoutMs = 15_000

/** Syncs a client agent's entries to the datacenter's servers. Rejects with CLUSTER_NO_SERVERS if none is known. */
export function remoteSyncTarget(pool: Pick<ServerPool, 'call'>): SyncTarget {
  return {
    read: async (node, token) => {
      const options = { timeout: timeoutMs, mayRetry: true, mayDefer: true, token }
      const contents = await syncMethods.read.callServer(pool, { node }, options)
      return { ...contents, node: contents.node ?? undefined }
    },
    write: async (changes, token, causeOf = () => undefined) => {
      // Write batches sequentially: each acknowledged batch is in the catalog even if a later one fails.
      const denials: DeniedSyncEntry[] = []
      for (const batch of batches(changes, batchSize)) {
        const message = { ...batch, ...encodeCauses(batch, causeOf) }
        const response = await syncMethods.write.callServer(pool, message, {
          timeout: timeoutMs,
          mayRetry: true,
          token,
        })
        denials.push(...response.denials)
      }
      return denials
    },
  }
}

/** Check output and definitions can be long, so this many characters count as one extra entry. */
const charactersPerEntry = 4096

const weightOf = (entry: ServiceData | CheckData): number =>
  1 + Math.floor(JSON.stringify(entry).length / charactersPerEntry)

/** Services and checks sent in one RPC, and their weight in entries. */
class SyncBatch {
  readonly services: ServiceData[] = []
  readonly checks: CheckData[] = []
  weight = 0

  add(service: ServiceData | undefined, checks: readonly CheckData[]): void {
    if (service !== undefined) {
      this.services.push(service)
      this.weight += weightOf(service)
    }
    for (const check of checks) {
      this.checks.push(check)
      this.weight += weightOf(check)
    }
  }

  get put(): SyncRequest['put'] {
    return { services: this.services, checks: this.checks }
  }
}

/**
 * Splits changes into batches of about `size` entries. A service stays with its checks, node checks come first and
 * removals last, so that no reader sees a service without its checks.
 */
function* batches({ put, remove, ...nodeFields }: SyncRequest, size: number): Iterable<SyncRequest> {
  const empty = { services: [], checks: [] }
  let current = new SyncBatch()
  for (const [service, checks] of groupByService(put)) {
    if (current.weight >= size) {
      yield { ...nodeFields, put: current.put, remove: empty }
      current = new SyncBatch()
    }
    current.add(service, checks)
  }
  const removals = [...remove.services.map(id => ({ service: id })), ...remove.checks.map(id => ({ check: id }))]
  // Runs at least once, because the first batch of removals also carries the last services and checks.
  for (let at = 0; at === 0 || at < removals.length; at += size) {
    const chunk = removals.slice(at, at + size)
    yield {
      ...nodeFields,
      put: at === 0 ? current.put : empty,
      remove: {
        services: chunk.flatMap(one => ('service' in one ? [one.service] : [])),
        checks: chunk.flatMap(one => ('check' in one ? [one.check] : [])),
      },
    }
  }
}

/**
 * Yields the node checks (service ID ''), then each service with its checks, then the checks of services that are not
 * in the request. The first and the last kind come without a service.
 */
function* groupByService({
  services,
  checks,
}: SyncRequest['put']): Iterable<readonly [ServiceData | undefined, readonly CheckData[]]> {
  const checksByService = grouped(checks, check => check.serviceId)
  yield [undefined, checksByService.get('') ?? []]
  checksByService.delete('')
  for (const service of services) {
    yield [service, checksByService.get(service.id) ?? []]
    checksByService.delete(service.id)
  }
  for (const group of checksByService.values()) yield [undefined, group]
}

const readAccess: RpcRequirements = {
  from: 'agents',
  requires: { checkedByHandler: 'results are filtered by the permissions of the caller' },
  filtersBy: ['node', 'service'],
  rejectDuringFailover: true,
}

/** Registers the anti-entropy RPCs with which client agents read and update their catalog entries. */
export function registerSyncHandlers(
  server: Pick<RpcServer, 'handle'>,
  catalog: CatalogReads & CatalogWrites,
  onDenied?: (denied: NonNullable<DeniedSyncEntry['denied']>) => void,
): void {
  syncMethods.read.handle(server, readAccess, async ({ node }, { authorize }) => {
    await catalog.barrier()
    const { node: found = null, ...contents } = nodeContents(catalog, node, await authorize())
    return { ...contents, node: found }
  })
  syncMethods.write.handle(
    server,
    {
      from: 'agents',
      requires: {
        checkedByHandler:
          'each entry needs the permission of its HTTP registration; node:write suffices for check updates',
      },
      filtersBy: 'nothing',
      bodyLimit: writeBodyLimit,
      rejectDuringFailover: true,
    },
    async ({ causes, ...changes }, { authorize, address }) => {
      const caller = await authorize()
      const cause = syncCause(readCauses(causes), {
        accessor: caller.token?.accessor,
        address,
        agent: changes.node.node,
      })
      const { writes, revision, denials } = await pushNode(catalog, changes, undefined, caller, cause)
      for (const { denied } of denials) if (denied !== undefined) onDenied?.(denied)
      // The error objects stay on this server.
      return { writes, revision, denials: denials.map(({ denied: _denied, ...denial }) => denial) }
    },
  )
}
