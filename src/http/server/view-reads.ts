import { everyInstance, type ExactKind, type ViewedCatalog } from '../../catalog/index.js'
import { noFingerprint } from '../../cluster/index.js'
import { MusterError } from '../../lib/errors.js'
import { sameName } from '../../lib/text/same-name.js'
import type { ApiResponse } from '../response/api-response.js'
import type { RouteDeps, ReadDeps } from '../deps.js'
import { maxCacheAge, maxStaleOf, readOptions, type HttpReadOptions } from '../reads/read-options.js'
import { HttpReads, type ReadsDeps } from '../reads/reads.js'
import type { ApiRequest, RouteHandler, Route } from '../route.js'
import { catalogReads } from '../routes/catalog.js'
import { healthRoutes } from '../routes/health.js'
import { requestedDatacenter, type LocalViews } from '../middleware/forwarding.js'
import { isBlockingQuery } from '../../cluster/rpc/index.js'

/**
 * The kind of view that serves each endpoint. `except` lists parameters that need data outside the view; for example,
 * `near` needs coordinates, which no view contains.
 */
const viewsByRoute: Readonly<Record<string, { readonly kind: ExactKind; readonly except: readonly string[] }>> = {
  '/v1/health/service/*': { kind: 'instances', except: ['near'] },
  '/v1/catalog/service/*': { kind: 'instances', except: ['near'] },
  '/v1/health/checks/*': { kind: 'checks', except: ['near', 'node-meta'] },
  '/v1/health/node/*': { kind: 'node-entries', except: ['near', 'node-meta'] },
  '/v1/catalog/node/*': { kind: 'node-entries', except: [] },
  '/v1/catalog/node-services/*': { kind: 'node-entries', except: [] },
  '/v1/catalog/nodes': { kind: 'nodes', except: ['near'] },
  '/v1/catalog/services': { kind: 'names', except: ['filter', 'node-meta'] },
}

interface ViewSelector {
  readonly kind: ExactKind
  readonly name: string
}

type LocalDeps = Omit<ReadDeps, 'catalog' | 'reads'> & Pick<RouteDeps, 'callers'>

type SharedReadsDeps = Omit<ReadsDeps, 'catalog' | 'alwaysCurrent' | 'lastContact' | 'view'>
type ViewReadRequest = Pick<ApiRequest, 'path' | 'rest' | 'query' | 'header'>

const unresolvedToken = (): MusterError =>
  new MusterError('CLUSTER_NO_SERVERS', 'No known Consul servers', {
    status: 500,
    hint: 'no server could be reached to resolve the token, and acl.down_policy does not extend it',
  })

/**
 * Serves reads on a client agent from live views of the server catalog, by running the regular endpoints against a
 * view. Handles only reads that tolerate slight staleness: blocking, `?cached` and stale reads.
 */
export class ViewReads {
  readonly #deps: LocalDeps
  readonly #views: LocalViews
  readonly #reads: SharedReadsDeps
  readonly #handlers = new WeakMap<ViewedCatalog, ReadonlyMap<string, RouteHandler>>()

  constructor(deps: LocalDeps, views: LocalViews, reads: SharedReadsDeps) {
    this.#deps = deps
    this.#views = views
    this.#reads = reads
  }

  /** Whether the views are in sync with a server, so cached responses may be reused. */
  get current(): boolean {
    return this.#views.age() === 0
  }

  /**
   * Returns the response to a GET, or undefined if a server must handle it.
   * @throws MusterError ACL_NOT_FOUND, ACL_DENIED (403), or whatever the endpoint throws
   */
  async respond(route: Route | undefined, request: ApiRequest): Promise<ApiResponse | undefined> {
    const local = this.#viewFor(route, request)
    if (route === undefined || local === undefined) return undefined
    const found = request.reauthorize()
    const caller = found instanceof Promise ? await found : found
    const permissions = caller.unrestricted ? noFingerprint : caller.authorizer.view('node', 'service')
    const view = this.#views.exact(
      local.kind,
      local.name,
      permissions,
      caller.secret,
      isBlockingQuery(request.method, request.url),
    )
    return view?.catalog.whileReading(() => this.#read(view, route, request, caller))
  }

  async #read(
    { catalog, ready }: NonNullable<ReturnType<LocalViews['exact']>>,
    route: Route,
    request: ApiRequest,
    caller: ApiRequest['caller'],
  ): Promise<ApiResponse | undefined> {
    const wasLoaded = ready === true
    // A new view may come from a stale server.
    if (!wasLoaded && !((await ready) && this.#canUseView(request))) return undefined
    const reauthorize: ApiRequest['reauthorize'] = async () => {
      // The server learns of a revocation before this agent's token cache does.
      if (catalog.isRevoked) await this.#deps.callers.refresh(caller)
      const now = await request.reauthorize()
      // The down policy would filter out every entry, which looks like a service without instances.
      if (now.unresolved === true && !now.authorizer.allowsSome('node', 'read')) throw unresolvedToken()
      return now
    }
    return this.#handlersOn(catalog).get(route.path)?.({ ...request, caller, reauthorize, viewIsNew: !wasLoaded })
  }

  #viewFor(route: Route | undefined, request: ViewReadRequest): ViewSelector | undefined {
    const view = viewsByRoute[route?.path ?? '']
    const { query, rest } = request
    const { datacenter } = this.#deps.settings()
    if (view === undefined || view.except.some(name => query.has(name))) return undefined
    if (route?.path.endsWith('*') === true && rest === '') return undefined
    if (!sameName(requestedDatacenter(query) || datacenter, datacenter)) return undefined
    const name = view.kind === 'names' && !query.has('names-only') ? everyInstance : rest
    return this.#canUseView(request) ? { kind: view.kind, name } : undefined
  }

  #canUseView(request: ViewReadRequest): boolean {
    const age = this.#views.age()
    const cacheControl = request.header('cache-control')
    let options: HttpReadOptions
    try {
      options = readOptions(request.query, cacheControl, this.#deps.settings(), { path: request.path, age })
    } catch {
      // Let the server report the error, in its own validation order.
      return false
    }
    if (options.consistency === 'consistent') return false
    const maxStale = maxStaleOf(request.query)
    if (maxStale > 0 && age > maxStale) return false
    if (options.cached) return age <= maxCacheAge(cacheControl)
    if (options.index > 0) return this.#deps.settings().cluster.useStreamingBackend
    return options.consistency === 'stale'
  }

  #handlersOn(catalog: ViewedCatalog): ReadonlyMap<string, RouteHandler> {
    const known = this.#handlers.get(catalog)
    if (known !== undefined) return known
    const lastContact = (): number => Math.round(Math.min(this.#views.age(), Number.MAX_SAFE_INTEGER))
    const knownLeader = (): boolean => this.current && this.#reads.knownLeader()
    const reads = new HttpReads({
      ...this.#reads,
      catalog,
      view: catalog,
      syncView: () => this.#views.barrier(),
      alwaysCurrent: true,
      lastContact,
      knownLeader,
    })
    const deps: ReadDeps = { ...this.#deps, catalog, reads }
    const handlers = new Map<string, RouteHandler>()
    for (const { path, GET } of [...catalogReads(deps), ...healthRoutes(deps)])
      if (GET !== undefined && viewsByRoute[path] !== undefined) handlers.set(path, GET.handler)
    this.#handlers.set(catalog, handlers)
    return handlers
  }
}
