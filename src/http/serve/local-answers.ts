import type { ExactKind, ViewedCatalog } from '../../catalog/index.js'
import { noRights } from '../../cluster/index.js'
import { sameName } from '../../common/same-name.js'
import type { Answer } from '../answer/answer.js'
import type { Deps, ReadDeps } from '../deps.js'
import { maxCacheAge, readOptions, type ReadOptions } from '../reads/read-options.js'
import { Reads, type ReadsParts } from '../reads/reads.js'
import type { ApiRequest, Handler, Route } from '../route.js'
import { catalogReads } from '../routes/catalog.js'
import { healthRoutes } from '../routes/health.js'
import type { LocalViews } from '../rules/forwarding.js'

/**
 * Of which kind the view is that an endpoint is answered from, and the parameters with which it is not, since they look
 * at entries that the view does not show. Nearness looks at coordinates, which none shows.
 */
const viewed: Readonly<Record<string, { readonly kind: ExactKind; readonly except: readonly string[] }>> = {
  '/v1/health/service/*': { kind: 'instances', except: ['near'] },
  '/v1/catalog/service/*': { kind: 'instances', except: ['near'] },
  '/v1/health/checks/*': { kind: 'checks', except: ['near', 'node-meta'] },
  '/v1/health/node/*': { kind: 'node-entries', except: ['near', 'node-meta'] },
  '/v1/catalog/node/*': { kind: 'node-entries', except: [] },
  '/v1/catalog/node-services/*': { kind: 'node-entries', except: [] },
  '/v1/catalog/nodes': { kind: 'nodes', except: ['near'] },
  '/v1/catalog/services': { kind: 'names', except: ['node-meta'] },
}

/** What a request asks for that is answered here: from which view, and how. */
interface Local {
  readonly kind: ExactKind
  readonly name: string
}

type LocalDeps = Omit<ReadDeps, 'catalog' | 'reads'> & Pick<Deps, 'callers'>

type Asked = Pick<ApiRequest, 'path' | 'rest' | 'query' | 'header'>

/**
 * Answers reads on an agent without a catalog from live views of the servers' one: by the same endpoints, each on the
 * catalog of a view. That are reads which need not be newer than what servers have sent a moment ago: blocking ones,
 * those with `?cached`, and stale ones.
 */
export class LocalAnswers {
  readonly #deps: LocalDeps
  readonly #views: LocalViews
  readonly #reads: Omit<ReadsParts, 'catalog' | 'alwaysCurrent' | 'lastContact' | 'view'>
  readonly #handlers = new WeakMap<ViewedCatalog, ReadonlyMap<string, Handler>>()

  constructor(
    deps: LocalDeps,
    views: LocalViews,
    reads: Omit<ReadsParts, 'catalog' | 'alwaysCurrent' | 'lastContact' | 'view'>,
  ) {
    this.#deps = deps
    this.#views = views
    this.#reads = reads
  }

  /** Whether an answer that was kept may be given again: views are as new as a server is. */
  get current(): boolean {
    return this.#views.age() === 0
  }

  /**
   * The answer to a GET; undefined when a server has to give it.
   * @throws MusterError what the endpoint throws, and ACL_NOT_FOUND, ACL_DENIED (403)
   */
  async answer(route: Route | undefined, request: ApiRequest): Promise<Answer | undefined> {
    const local = this.#localOf(route, request)
    if (route === undefined || local === undefined) return undefined
    const found = request.callerNow()
    const caller = found instanceof Promise ? await found : found
    const rights = caller.unrestricted ? noRights : caller.authorizer.view('node', 'service')
    const { catalog, ready } = this.#views.exact(local.kind, local.name, rights, caller.secret)
    const isThere = ready === true
    if (!isThere && !(await ready)) return undefined
    const callerNow: ApiRequest['callerNow'] = () =>
      // The server knows of a revocation before this agent's token cache does.
      catalog.isRevoked ? this.#deps.callers.refresh(caller).then(request.callerNow) : request.callerNow()
    return this.#handlersOn(catalog).get(route.path)?.({ ...request, caller, callerNow, viewIsNew: !isThere })
  }

  #localOf(route: Route | undefined, request: Asked): Local | undefined {
    const view = viewed[route?.path ?? '']
    const { query, rest } = request
    const { datacenter } = this.#deps.settings()
    if (view === undefined || view.except.some(name => query.has(name))) return undefined
    if (route?.path.endsWith('*') === true && rest === '') return undefined
    if (query.first('dc') !== '' && !sameName(query.first('dc'), datacenter)) return undefined
    return this.#isLocal(request) ? { kind: view.kind, name: rest } : undefined
  }

  #isLocal(request: Asked): boolean {
    const age = this.#views.age()
    const cacheControl = request.header('cache-control')
    let options: ReadOptions
    try {
      options = readOptions(request.query, cacheControl, this.#deps.settings(), { path: request.path, age })
    } catch {
      // The server says what is wrong, in the order in which it looks.
      return false
    }
    if (options.consistency === 'consistent') return false
    if (options.cached) return age <= maxCacheAge(cacheControl)
    if (options.index > 0) return this.#deps.settings().cluster.useStreamingBackend
    return options.consistency === 'stale'
  }

  #handlersOn(catalog: ViewedCatalog): ReadonlyMap<string, Handler> {
    const known = this.#handlers.get(catalog)
    if (known !== undefined) return known
    const age = (): number => Math.round(this.#views.age())
    const reads = new Reads({ ...this.#reads, catalog, alwaysCurrent: true, lastContact: age, view: { catalog, age } })
    const deps: ReadDeps = { ...this.#deps, catalog, reads }
    const handlers = new Map<string, Handler>()
    for (const { path, GET } of [...catalogReads(deps), ...healthRoutes(deps)])
      if (GET !== undefined && viewed[path] !== undefined) handlers.set(path, GET.answer)
    this.#handlers.set(catalog, handlers)
    return handlers
  }
}
