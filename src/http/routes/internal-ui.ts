import type { Fields } from '../../lib/data/plain-data.js'
import type { CountsJson, ServiceSummaryJson, NodeDetailsJson, NodeHeadJson } from '../../model/api/catalog.js'
import type { SessionDetailsJson } from '../../model/api/data.js'
import type { AclFilter } from '../../policy/index.js'
import { addTo } from '../../lib/data/grouped.js'
import { isDeclaredNode, type Check, type Instance, type Node, type Service } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { agentRead } from '../access/agent-requirements.js'
import { json, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import { filter, waiting } from '../parameters.js'
import { itemFilter, buildFiltered } from '../reads/item-filter.js'
import { builtJson, notFoundBody } from '../reads/reads.js'
import { readsNamedNode } from '../reads/requested-reads.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { sessionJson } from '../serializers/session-json.js'
import { checkJson, healthEntryJson, nodeServiceJson } from '../serializers/catalog-json.js'
import { jsonList } from '../response/body-serializer.js'
import { localityJson } from '../../model/catalog/locality.js'
import type { Fragments } from '../serializers/fragments.js'
import { instanceCounts } from '../../fleet/index.js'
import { badParameter } from '../request/bad-parameter.js'

/** `/v1/internal/ui/*`: aggregated node, service and session data for the web UI. */
export const internalUiRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/internal/ui/nodes',
    accepts: 'forwarded',
    GET: {
      summary: 'List the nodes with services and checks',
      parameters: { ...filter, ...waiting },
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: request => nodes(deps, request),
    },
  },
  {
    path: '/v1/internal/ui/node/*',
    allowsUnprintable: true,
    accepts: 'forwarded',
    GET: {
      summary: 'Show a node with services and checks',
      details: '`DeclaredAt` is the file and line of a node that the servers declare.',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      reads: readsNamedNode,
      handler: request => node(deps, request),
    },
  },
  servicesRoute(deps),
  countsRoute(deps),
  {
    path: '/v1/internal/ui/sessions',
    accepts: 'forwarded',
    GET: {
      summary: 'List sessions with the keys that they hold',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['session', 'key'],
      reads: () => [{ resource: 'session' }],
      handler: request => sessions(deps, request),
    },
  },
  {
    path: '/v1/internal/ui/dns',
    accepts: 'local',
    // DNS shows what the DNS token can read to any client, but the HTTP port may be reachable by other clients.
    GET: {
      summary: 'Run a DNS lookup',
      details: 'Returns the current answer of this agent for a name in its own domain.',
      parameters: { name: 'The name to look up. Required.', type: '`A` (default), `AAAA`, `SRV`, `TXT` or `ANY`.' },
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => dnsLookup(deps, request),
    },
  },
]

const servicesRoute = (deps: RouteDeps): Route => ({
  path: '/v1/internal/ui/services',
  accepts: 'forwarded',
  GET: {
    summary: 'List service summaries',
    details: '`Instances` counts the instances by state. `Healthy` are those whose checks let DNS list them.',
    parameters: { ...filter, ...waiting },
    requires: 'nothing',
    filtersBy: ['node', 'service'],
    handler: request => services(deps, request),
  },
})

const countsRoute = (deps: RouteDeps): Route => ({
  path: '/v1/internal/ui/counts',
  accepts: 'forwarded',
  GET: {
    summary: 'Count nodes and checks',
    parameters: waiting,
    requires: 'nothing',
    filtersBy: ['node', 'service'],
    handler: request => counts(deps, request),
  },
})

function counts({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respond(request, {
    topic: catalog.topics.all(),
    coarse: true,
    varyBy: [],
    build: (_isClientWaiting, aclFilter) =>
      builtJson(
        JSON.stringify({
          Nodes: aclFilter.of(catalog.nodes.all(), ({ node }) => aclFilter.canRead('node', node)).length,
          Checks: aclFilter.of(catalog.checks.all(), check => aclFilter.canReadCheck(check)).length,
        } satisfies CountsJson),
      ),
  })
}

/** Lists the sessions, each with the keys that it holds. */
function sessions({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respond(request, {
    topic: catalog.topics.all(),
    coarse: true,
    varyBy: [],
    build: (_isClientWaiting, aclFilter) =>
      builtJson(
        JSON.stringify(
          aclFilter
            .of(catalog.sessions.all(), ({ node }) => aclFilter.canRead('session', node))
            .map((session): SessionDetailsJson => ({
              ...sessionJson(session),
              Keys: aclFilter.of(catalog.kv.heldBy(session.id), key => aclFilter.canRead('key', key)),
            })),
        ),
      ),
  })
}

/** Record types that service and node names can have. */
const recordTypes = ['A', 'AAAA', 'SRV', 'TXT', 'ANY']

async function dnsLookup({ lookupDns, settings }: RouteDeps, { query }: ApiRequest): Promise<ApiResponse> {
  const name = required(query.first('name'), 'Missing name').toLowerCase().replace(/\.$/, '')
  const type = (query.first('type') || 'A').toUpperCase()
  const { domain, altDomain } = settings()

  if (!recordTypes.includes(type))
    throw badParameter(`record type "${type}" is not supported`, `supported types are ${recordTypes.join(', ')}`)
  if (![domain, altDomain].some(zone => zone !== '' && name.endsWith(`.${zone}`)))
    throw badParameter(`"${name}" is not in the DNS domain of this agent`, `the name must end in .${domain}`)
  if (lookupDns === undefined) throw new MusterError('HTTP_DNS_OFF', 'DNS is disabled on this agent', { status: 404 })
  return json(await lookupDns(name, type))
}

function nodes(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, filterWork } = deps
  const filter = itemFilter(request.query, 'nodeInfo', filterWork)
  return reads.respond(request, {
    topic: catalog.topics.all(),
    coarse: true,
    varyBy: ['filter'],
    build: (isClientWaiting, aclFilter) =>
      buildFiltered(
        filter,
        aclFilter
          .of([...catalog.nodes.all()], one => aclFilter.canRead('node', one.node))
          .map(one => nodeDetails(deps, one, aclFilter)),
        nodeInfoJson,
        isClientWaiting,
        chosen => jsonList(chosen, one => nodeInfo(deps.fragmentsFor(request), one)),
      ),
  })
}

function node(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads } = deps
  const name = required(request.rest, 'Missing node name')
  return reads.respond(request, {
    topic: catalog.nodes.topics.one(name),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) => {
      const found = catalog.nodes.find(name)
      return found === undefined || !aclFilter.canRead('node', found.node)
        ? notFoundBody
        : builtJson(nodeInfo(deps.fragmentsFor(request), nodeDetails(deps, found, aclFilter)))
    },
  })
}

function services(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, reads, settings, filterWork } = deps
  const filter = itemFilter(request.query, 'healthEntry', filterWork)
  const { datacenter, dns } = settings()
  return reads.respond(request, {
    topic: catalog.topics.all(),
    coarse: true,
    varyBy: ['filter'],
    build: (isClientWaiting, aclFilter) => {
      const all = aclFilter
        .of([...catalog.services.names()], ({ name }) => aclFilter.canRead('service', name))
        .flatMap(({ name }) =>
          aclFilter
            .of(catalog.health.instances(name), one => aclFilter.canRead('node', one.node.node))
            .map(instance => ({ name, instance })),
        )
      return buildFiltered(
        filter,
        all,
        ({ instance }) => healthEntryJson(instance, datacenter),
        isClientWaiting,
        chosen => {
          const byName = new Map<string, Instance[]>()
          for (const { name, instance } of chosen) addTo(byName, name, instance)
          const summaries = [...byName].map(([name, instances]) =>
            summary(name, instances, datacenter, dns.onlyPassing),
          )
          return builtJson(JSON.stringify(summaries))
        },
      )
    },
  })
}

/** Summarizes a service's instances. A node check counts once, however many instances run on the node. */
function summary(name: string, instances: readonly Instance[], datacenter: string, onlyPassing: boolean) {
  const checks = new Map<string, Check>(
    instances.flatMap(one => one.checks.map(check => [`${check.node}\0${check.id}`, check] as const)),
  )
  const count = (status: string): number => [...checks.values()].filter(check => check.status === status).length
  const sources = new Set(
    instances.map(({ service }) => service.meta?.['external-source'] ?? '').filter(source => source !== ''),
  )
  const kind = instances[0]?.service.kind ?? ''
  const { healthy, passing, warning, critical, maintenance } = instanceCounts(instances, onlyPassing)
  return {
    ...(kind !== '' && { Kind: kind }),
    Name: name,
    Datacenter: datacenter,
    Tags: [...new Set(instances.flatMap(({ service }) => service.tags))],
    Nodes: [...new Set(instances.map(one => one.node.node))],
    ExternalSources: [...sources],
    InstanceCount: instances.length,
    Instances: { Healthy: healthy, Passing: passing, Warning: warning, Critical: critical, Maintenance: maintenance },
    ChecksPassing: count('passing'),
    ChecksWarning: count('warning'),
    ChecksCritical: count('critical'),
    GatewayConfig: {},
    TransparentProxy: false,
    ConnectNative: false,
    ConnectedWithProxy: false,
    ConnectedWithGateway: false,
  } satisfies ServiceSummaryJson & Fields
}

interface NodeWithEntries {
  readonly node: Node
  readonly declaredAt: string | undefined
  readonly services: readonly Service[]
  readonly checks: readonly Check[]
}

const nodeDetails = ({ catalog }: RouteDeps, node: Node, aclFilter: AclFilter): NodeWithEntries => ({
  node,
  declaredAt: isDeclaredNode(catalog, node.node)
    ? catalog.origins.locationOf('node', node.node.toLowerCase())
    : undefined,
  services: aclFilter.of(catalog.services.ofNode(node.node), one => aclFilter.canRead('service', one.name)),
  checks: aclFilter.of(catalog.checks.ofNode(node.node), check => aclFilter.canReadCheck(check)),
})

const nodeInfoJson = ({ node, services, checks }: NodeWithEntries): NodeDetailsJson => ({
  ...nodeHead(node),
  Services: services.map(nodeServiceJson),
  Checks: checks.map(checkJson),
})

/** Serializes {@link nodeInfoJson} from cached fragments. */
function nodeInfo(fragments: Fragments, { node, declaredAt, services, checks }: NodeWithEntries): string {
  const servicesJson = services.map(one => fragments.service(one))
  const checksJson = checks.map(one => fragments.check(one))
  return `${JSON.stringify({ ...nodeHead(node), DeclaredAt: declaredAt }).slice(0, -1)},"Services":[${servicesJson.join(',')}],"Checks":[${checksJson.join(',')}]}`
}

const nodeHead = (one: Node): NodeHeadJson => ({
  ID: one.id,
  Node: one.node,
  Address: one.address,
  TaggedAddresses: one.taggedAddresses,
  Meta: one.meta,
  ...localityJson(one.locality),
  ...(one.origin !== undefined && { Origin: one.origin }),
})
