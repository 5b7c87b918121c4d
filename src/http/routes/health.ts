import { isPassing, type Check, type RegistrationReads, type Topic } from '../../catalog/index.js'
import type { ApiResponse } from '../response/api-response.js'
import type { ReadDeps } from '../deps.js'
import { cached, filter, near, nodeMeta, tag, waiting } from '../parameters.js'
import { itemFilter, buildFiltered } from '../reads/item-filter.js'
import { type ReadSpec } from '../reads/reads.js'
import { readsNamedNode, readsNamedService } from '../reads/requested-reads.js'
import type { ApiRequest, Route } from '../route.js'
import { nodeMetaFilter, orderOf, required, selectInstances, sortNear } from '../reads/selection.js'
import { checkJson, healthEntryJson } from '../serializers/catalog-json.js'
import { jsonList } from '../response/body-serializer.js'

export const healthRoutes = (deps: ReadDeps): readonly Route[] => [
  {
    path: '/v1/health/node/*',
    allowsUnprintable: true,
    accepts: 'forwarded',
    GET: {
      summary: 'List the checks of a node',
      parameters: { ...filter, ...near, ...nodeMeta, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedNode,
      handler: request => nodeChecks(deps, request),
    },
  },
  {
    path: '/v1/health/checks/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the checks of a service',
      parameters: { ...filter, ...near, ...nodeMeta, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedService,
      handler: request => serviceChecks(deps, request),
    },
  },
  {
    path: '/v1/health/state/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the checks in a state',
      parameters: { ...filter, ...near, ...nodeMeta, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: request => inState(deps, request),
    },
  },
  {
    path: '/v1/health/service/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List the instances of a service with their checks',
      parameters: {
        ...filter,
        ...near,
        ...nodeMeta,
        ...tag,
        ...waiting,
        ...cached,
        passing: 'Only instances with no warning or critical checks.',
      },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedService,
      handler: request => instances(deps, request),
    },
  },
]

function instances(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, settings, filterWork } = deps
  const fragments = deps.fragmentsFor(request)
  const name = required(request.rest, 'Missing service name')
  const filter = itemFilter(request.query, 'healthEntry', filterWork)
  const passing = request.query.flag('passing', 'Invalid value for ?passing')
  const { datacenter, nodeName } = settings()
  return reads.respond(request, {
    topic: catalog.health.topics.instances(name),
    varyBy: ['filter', 'near', 'node-meta', 'passing', 'tag'],
    ...orderOf(request.query, catalog),
    cacheable: true,
    build: (isClientWaiting, aclFilter) => {
      const selected = aclFilter
        .of(selectInstances(catalog.health.instances(name), request.query), one =>
          aclFilter.canReadInstance(one.node.node, one.service.name),
        )
        .filter(one => !passing || isPassing(one))
      return buildFiltered(
        filter,
        selected,
        one => healthEntryJson(one, datacenter),
        isClientWaiting,
        chosen => {
          const sorted = sortNear(
            chosen,
            request.query,
            { catalog, agentNode: nodeName, aclFilter },
            one => one.node.node,
          )
          return jsonList(sorted, one => fragments.healthEntry(one))
        },
      )
    },
  })
}

function nodeChecks(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog } = deps
  const name = required(request.rest, 'Missing node name')
  return checks(deps, request, { topic: catalog.nodes.topics.one(name) }, () => {
    const found = catalog.nodes.find(name)
    return found === undefined ? [] : catalog.health.corrected(catalog.checks.ofNode(found.node))
  })
}

function serviceChecks(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog } = deps
  const name = required(request.rest, 'Missing service name')
  // Filtering by node metadata also depends on the nodes, which the checks topic does not cover.
  const topic: Topic = request.query.has('node-meta')
    ? catalog.health.topics.instances(name)
    : catalog.checks.topics.ofService(name)
  return checks(deps, request, { topic }, () => catalog.health.corrected(catalog.checks.ofService(name)))
}

function inState(deps: ReadDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog } = deps
  const state = required(request.rest, 'Missing check state')
  const watched = request.query.has('node-meta')
    ? ({ topic: catalog.topics.all(), coarse: true } as const)
    : { topic: catalog.checks.topics.inState(state) }
  return checks(deps, request, watched, () => catalog.health.inState(state))
}

function checks(
  { catalog, reads, fragmentsFor, settings, filterWork }: ReadDeps,
  request: ApiRequest,
  watched: Pick<ReadSpec, 'topic' | 'coarse'>,
  find: () => readonly Check[],
): Promise<ApiResponse> {
  const filter = itemFilter(request.query, 'check', filterWork)
  const fragments = fragmentsFor(request)
  const onNode = nodeMetaPredicate(catalog, request)
  return reads.respond(request, {
    ...watched,
    varyBy: ['filter', 'near', 'node-meta'],
    ...orderOf(request.query, catalog),
    build: (isClientWaiting, aclFilter) =>
      buildFiltered(
        filter,
        aclFilter.of(find(), check => aclFilter.canReadCheck(check)).filter(check => onNode?.(check) ?? true),
        checkJson,
        isClientWaiting,
        chosen => {
          const sorted = sortNear(
            chosen,
            request.query,
            { catalog, agentNode: settings().nodeName, aclFilter },
            check => check.node,
          )
          return jsonList(sorted, check => fragments.check(check))
        },
      ),
  })
}

function nodeMetaPredicate(catalog: RegistrationReads, request: ApiRequest): ((check: Check) => boolean) | undefined {
  const byMeta = nodeMetaFilter(request.query)
  if (byMeta === undefined) return undefined
  return check => {
    const node = catalog.nodes.find(check.node)
    return node !== undefined && byMeta(node)
  }
}
