import { Catalog, type CatalogReads } from '../../catalog/index.js'
import {
  KnownDatacenters,
  ViewHub,
  type ServerPool,
  type ViewHubOptions,
  type Views,
  type ViewsOptions,
  type Wan,
} from '../../cluster/index.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import type { DnsViews } from '../../dns/index.js'
import { DeduplicatingLog } from '../../lib/telemetry/index.js'
import type { ClusterDeps } from './deps.js'

/** Live views of other datacenters for DNS, limited to the names that were queried. */
export interface RemoteViews extends DnsViews {
  /** Returns undefined for an unknown datacenter. */
  of(datacenter: string): CatalogReads | undefined
}

type Ready = Views['ready']
type RemoteViewsDeps = Pick<ClusterDeps, 'rpc' | 'views' | 'clock' | 'log' | 'closers'>
/** One datacenter's views. `ready` is like {@link Views.ready} but also waits for the catalog to load. */
interface DatacenterViews {
  readonly catalog: Catalog
  readonly views: Views
  readonly ready: Ready
}

/** Opens each datacenter's views on the first query for it. */
function openLazily(
  { views: rateLimited, clock, log, closers }: RemoteViewsDeps,
  optionsFor: (datacenter: string) => Omit<ViewsOptions, 'rateLimit' | 'token'>,
): DatacenterViewsCache {
  const remotes = new Map<string, DatacenterViews>()
  return {
    known: datacenter => remotes.get(datacenter),
    open: datacenter => {
      const known = remotes.get(datacenter)
      if (known !== undefined) return known
      const views = closers.own(`views of ${datacenter}`, rateLimited.open(datacenter, optionsFor(datacenter)))
      const dedupLog = new DeduplicatingLog(log, clock)
      const catalog = Catalog.openDeferred({
        store: Promise.resolve(views.store),
        clock,
        onLoadFailure: error => {
          dedupLog.log('error', 'failed to load the catalog of another datacenter', errorMessage(error), {
            datacenter,
            error: errorMessage(error),
          })
        },
      })
      closers.own(`catalog of ${datacenter}`, catalog)
      const remote: DatacenterViews = {
        catalog,
        views,
        ready: (kind, name) => {
          const ready = views.ready(kind, name)
          return catalog.loaded ? ready : catalog.whenLoaded.then(() => ready)
        },
      }
      remotes.set(datacenter, remote)
      return remote
    },
  }
}

const ageOf = ({ views }: RemoteViewsDeps, datacenter: string): number => views.all.get(datacenter)?.age() ?? 0

const barrierOf = ({ views }: RemoteViewsDeps, datacenter: string): Promise<boolean> =>
  views.all.get(datacenter)?.barrier() ?? Promise.resolve(true)

interface DatacenterViewsCache {
  known(datacenter: string): DatacenterViews | undefined
  open(datacenter: string): DatacenterViews
}

/**
 * Opens a server's views of other datacenters, fed by their servers. The local catalog is complete and needs no view.
 * `hub` serves the views to client agents, which cannot reach WAN ports.
 */
export function serverRemoteViews(
  deps: RemoteViewsDeps,
  wan: Wan,
  { members, callerOf }: Required<Pick<ViewHubOptions, 'members'>> & Pick<ViewHubOptions, 'callerOf'>,
): RemoteViews & { hub(datacenter: string): ViewHub | undefined } {
  const remotes = openLazily(deps, datacenter => ({
    rpc: deps.rpc.remote,
    servers: wan.selector(datacenter),
    clock: deps.clock,
    log: deps.log.child('views'),
  }))
  const hubs = new Map<string, ViewHub>()
  const isKnown = (datacenter: string): boolean => wan.servers(datacenter).length > 0
  return {
    of: datacenter => (isKnown(datacenter) ? remotes.open(datacenter).catalog : undefined),
    partial: datacenter => datacenter !== '',
    age: datacenter => ageOf(deps, datacenter),
    barrier: datacenter => barrierOf(deps, datacenter),
    ready: (datacenter, kind, name) => {
      if (datacenter === '') return true
      return isKnown(datacenter) || remotes.known(datacenter) !== undefined
        ? remotes.open(datacenter).ready(kind, name)
        : true
    },
    hub: name => {
      const datacenter = name.toLowerCase()
      const known = hubs.get(datacenter)
      if (known !== undefined || !isKnown(datacenter)) return known
      const { catalog, views, ready } = remotes.open(datacenter)
      const hub = new ViewHub({
        members,
        ...(callerOf && { callerOf }),
        catalog,
        loadRemote: ready,
        clock: deps.clock,
        // Without views this server has no contact with that datacenter yet.
        age: () => (views.size === 0 ? Infinity : views.age()),
        barrier: async () => {
          if (!(await views.barrier())) throw new MusterError('STORE_NO_LEADER', `no leader of ${datacenter} responds`)
        },
      })
      hubs.set(datacenter, hub)
      return hub
    },
  }
}

/** Opens a client agent's views of other datacenters, forwarded by its servers. `localReady` covers the local one. */
export function clientRemoteViews(
  deps: RemoteViewsDeps,
  pool: ServerPool,
  localReady: Ready,
): RemoteViews & { open(datacenter: string): Views } {
  const { clock, rpc, log } = deps
  const remotes = openLazily(deps, datacenter => ({
    datacenter,
    rpc: rpc.client,
    servers: pool.selector,
    mayDefer: true,
    clock,
    log: log.child('views'),
  }))
  const known = new KnownDatacenters(pool, clock)
  return {
    of: datacenter => (known.has(datacenter) ? remotes.open(datacenter).catalog : undefined),
    partial: () => true,
    age: datacenter => ageOf(deps, datacenter),
    barrier: datacenter => barrierOf(deps, datacenter),
    open: datacenter => {
      known.add(datacenter)
      return remotes.open(datacenter).views
    },
    ready: (datacenter, kind, name) => {
      if (datacenter === '') return localReady(kind, name)
      const refreshed = known.refresh()
      const ready = (): true | Promise<boolean> => remotes.open(datacenter).ready(kind, name)
      if (known.has(datacenter)) return ready()
      return refreshed?.then(() => (known.has(datacenter) ? ready() : known.isCurrent)) ?? true
    },
  }
}
