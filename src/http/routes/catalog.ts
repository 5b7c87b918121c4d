import type { AclFilter } from '../../policy/index.js'
import type { Node, Service } from '../../catalog/index.js'
import { json, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps, ReadDeps } from '../deps.js'
import { cached, filter, near, nodeMeta, tag, waiting } from '../parameters.js'
import { cacheHeaders } from '../reads/cache-headers.js'
import { itemFilter, buildFiltered } from '../reads/item-filter.js'
import { readOptions } from '../reads/read-options.js'
import { builtJson } from '../reads/reads.js'
import { readsNamedNode, readsNamedService } from '../reads/requested-reads.js'
import type { ApiRequest, Route } from '../route.js'
import { nodeMetaFilter, orderOf, required, selectInstances, sortNear } from '../reads/selection.js'
import { catalogServiceJson, nodeServiceJson, nodeJson } from '../serializers/catalog-json.js'
import type { SerializedBody } from '../response/prepared-body.js'
import { jsonList } from '../response/body-serializer.js'
import type { Fragments } from '../serializers/fragments.js'

/** Reads of `/v1/catalog/*`. */
export const catalogRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/catalog/datacenters',
    accepts: 'forwarded',
    whileNotReady: true,
    GET: {
      summary: 'List the datacenters',
      parameters: cached,
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: request => datacenters(deps, request),
    },
  },
  ...catalogReads(deps),
]

/** The routes that need only the catalog. */
export const catalogReads = (deps: ReadDeps): readonly Route[] => [
  {
    path: '/v1/catalog/nodes',
    accepts: 'forwarded',
    GET: {
      summary: 'List the nodes',
      parameters: { ...filter, ...near, ...nodeMeta, ...waiting },
      requires: 'nothing',
      filtersBy: ['node'],
      handler: request => nodes(deps, request),
    },
  },
  servicesRoute(deps),
  {
    path: '/v1/catalog/service/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the instances of a service',
      parameters: { ...filter, ...near, ...nodeMeta, ...tag, ...waiting, ...cached },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedService,
      handler: request => service(deps, request),
    },
  },
  {
    path: '/v1/catalog/node/*',
    allowsUnprintable: true,
    accepts: 'forwarded',
    GET: {
      summary: 'Show a node with its services',
      parameters: { ...filter, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedNode,
      handler: request => node(deps, request),
    },
  },
  {
    path: '/v1/catalog/node-services/*',
    allowsUnprintable: true,
    accepts: 'forwarded',
    GET: {
      summary: 'List the services of a node',
      parameters: { ...filter, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedNode,
      handler: request => nodeServices(deps, request),
    },
  },
]

const servicesRoute = (deps: ReadDeps): Route => ({
  path: '/v1/catalog/services',
  accepts: 'forwarded',
  GET: {
    summary: 'List the names of services with their tags',
    details:
      '`filter` selects instances, with the fields of `/v1/catalog/service/*`. The index changes with every instance, but not with its checks.',
    parameters: {
      ...filter,
      ...nodeMeta,
      ...waiting,
      ...cached,
      'names-only': 'Block until the names or tags change, and ignore other changes of instances.',
    },
    requires: 'nothing',
    filtersBy: ['node', 'service'],
    reads: ({ query }) =>
      query.has('filter') || query.has('node-meta')
        ? [{ resource: 'node' }, { resource: 'service' }]
        : [{ resource: 'service' }],
    handler: request => services(deps, request),
  },
})

function datacenters({ membership, settings }: RouteDeps, { query, header }: ApiRequest): ApiResponse {
  const { cached: isHit } = readOptions(query, header('cache-control'), settings())
  return json(membership.datacenters(), 200, isHit ? cacheHeaders('HIT', 0) : [])
}

function nodes(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, settings, filterWork } = deps
  const fragments = deps.fragmentsFor(request)
  const filter = itemFilter(request.query, 'node', filterWork)
  const byMeta = nodeMetaFilter(request.query)
  const { datacenter, nodeName } = settings()
  return reads.respond(request, {
    topic: catalog.nodes.topics.all(),
    varyBy: ['filter', 'near', 'node-meta'],
    ...orderOf(request.query, catalog),
    build: (isClientWaiting, aclFilter) =>
      buildFiltered(
        filter,
        aclFilter
          .of([...catalog.nodes.all()], one => aclFilter.canRead('node', one.node))
          .filter(one => byMeta?.(one) ?? true),
        one => nodeJson(one, datacenter),
        isClientWaiting,
        chosen =>
          jsonList(
            sortNear(chosen, request.query, { catalog, agentNode: nodeName, aclFilter }, one => one.node),
            one => fragments.node(one),
          ),
      ),
  })
}

function services(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, settings, filterWork } = deps
  const byMeta = nodeMetaFilter(request.query)
  const filter = itemFilter(request.query, 'catalogService', filterWork)
  const isNamesOnly = request.query.has('names-only')
  const { topics } = catalog.services
  if (byMeta === undefined && filter === undefined) {
    return reads.respond(request, {
      topic: isNamesOnly ? topics.names() : topics.all(),
      varyBy: ['names-only'],
      cacheable: true,
      build: (_isClientWaiting, aclFilter) =>
        tagsJson(
          aclFilter
            .of([...catalog.services.names()], ({ name }) => aclFilter.canRead('service', name))
            .map(({ name, tags }) => [name, tags]),
        ),
    })
  }
  const { datacenter } = settings()
  return reads.respond(request, {
    topic: topics.instancesAndNodes(),
    ...(isNamesOnly && { coarse: true }),
    varyBy: ['filter', 'node-meta'],
    cacheable: true,
    build: (isClientWaiting, aclFilter) =>
      buildFiltered(
        filter,
        aclFilter
          .of(
            [...catalog.nodes.all()].filter(one => byMeta?.(one) ?? true),
            one => aclFilter.canRead('node', one.node),
          )
          .flatMap(node =>
            visibleServices(catalog.services.ofNode(node.node), aclFilter).map(service => ({ node, service })),
          ),
        one => catalogServiceJson(one, datacenter),
        isClientWaiting,
        chosen => tagsJson(tagsByName(chosen)),
      ),
  })
}

const tagsJson = (names: Iterable<readonly [name: string, tags: ReadonlySet<string>]>): SerializedBody =>
  builtJson(JSON.stringify(Object.fromEntries(Array.from(names, ([name, tags]) => [name, [...tags]]))))

/** Returns the union of the instances' tags for each service name. */
function tagsByName(instances: readonly { readonly service: Service }[]): ReadonlyMap<string, ReadonlySet<string>> {
  const byName = new Map<string, Set<string>>()
  for (const { service } of instances) {
    const union = byName.get(service.name) ?? new Set<string>()
    for (const tag of service.tags) union.add(tag)
    byName.set(service.name, union)
  }
  return byName
}

function service(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, settings, filterWork } = deps
  const fragments = deps.fragmentsFor(request)
  const name = required(request.rest, 'Missing service name')
  const filter = itemFilter(request.query, 'catalogService', filterWork)
  const { datacenter, nodeName } = settings()
  return reads.respond(request, {
    topic: catalog.health.topics.instances(name),
    varyBy: ['filter', 'near', 'node-meta', 'tag'],
    ...orderOf(request.query, catalog),
    cacheable: true,
    build: (isClientWaiting, aclFilter) =>
      buildFiltered(
        filter,
        aclFilter.of(selectInstances(catalog.health.instances(name), request.query), one =>
          aclFilter.canReadInstance(one.node.node, one.service.name),
        ),
        one => catalogServiceJson(one, datacenter),
        isClientWaiting,
        chosen => {
          const sorted = sortNear(
            chosen,
            request.query,
            { catalog, agentNode: nodeName, aclFilter },
            one => one.node.node,
          )
          return jsonList(sorted, one => fragments.catalogService(one))
        },
      ),
  })
}

const node = (deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> =>
  readNode(deps, request, 'null', (found, services, fragments) => {
    const list = services.map(one => `${JSON.stringify(one.id)}:${fragments.service(one)}`)
    return `{"Node":${fragments.node(found)},"Services":{${list.join(',')}}}`
  })

const nodeServices = (deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> =>
  readNode(deps, request, '{"Node":null,"Services":null}', (found, services, fragments) => {
    // A node without services has null here (catalog/node has an empty object), and an empty list if all its services
    // are hidden.
    const servicesJson =
      deps.catalog.services.ofNode(found.node).length === 0
        ? 'null'
        : `[${services.map(one => fragments.service(one)).join(',')}]`
    return `{"Node":${fragments.node(found)},"Services":${servicesJson}}`
  })

/** Responds with a node and its services as formatted by `show`, or with `absent` if the node does not exist. */
function readNode(
  deps: ReadDeps,
  request: ApiRequest,
  absent: string,
  show: (found: Node, services: readonly Service[], fragments: Fragments) => string,
): Promise<ApiResponse> {
  const { catalog, reads } = deps
  const fragments = deps.fragmentsFor(request)
  const name = required(request.rest, 'Missing node name')
  const filter = itemFilter(request.query, 'nodeService', deps.filterWork)
  return reads.respond(request, {
    topic: catalog.nodes.topics.one(name),
    varyBy: ['filter'],
    build: (isClientWaiting, aclFilter) => {
      const found = catalog.nodes.find(name)
      if (found === undefined || !aclFilter.canRead('node', found.node)) return builtJson(absent)
      return buildFiltered(
        filter,
        visibleServices(catalog.services.ofNode(found.node), aclFilter),
        nodeServiceJson,
        isClientWaiting,
        services => builtJson(show(found, services, fragments)),
      )
    },
  })
}

const visibleServices = (services: readonly Service[], aclFilter: AclFilter): readonly Service[] =>
  aclFilter.of(services, one => aclFilter.canRead('service', one.name))
