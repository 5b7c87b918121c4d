import type { DatacenterCoordinatesJson } from '../../model/api/catalog.js'
import { denied } from '../../policy/index.js'
import { authorizeNodeWrite, guarded, updateCoordinates, type NodeCoordinate } from '../../catalog/index.js'
import { startCoordinate } from '../../model/catalog/coordinate.js'
import { empty, json, type ApiResponse } from '../response/api-response.js'
import { waiting } from '../parameters.js'
import { readCoordinateUpdate } from '../request/coordinate-body.js'
import { namedDatacenter } from '../request/registration-body.js'
import type { RouteDeps } from '../deps.js'
import { builtJson, notFoundBody } from '../reads/reads.js'
import { readsNamedNode } from '../reads/requested-reads.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { nodeCoordinateJson } from '../serializers/coordinate-json.js'

/** The body is a name and a few numbers. */
const bodyLimit = (): number => 16 * 1024

/** `/v1/coordinate/*`: the network coordinates of nodes and servers. */
export const coordinateRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/coordinate/datacenters',
    accepts: 'forwarded',
    GET: {
      summary: 'List the coordinates of servers by datacenter',
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: () => json(datacenters(deps)),
    },
  },
  {
    path: '/v1/coordinate/nodes',
    accepts: 'forwarded',
    GET: {
      summary: 'List the coordinates of nodes',
      parameters: { ...waiting, segment: 'Consul Enterprise only: every named segment is empty.' },
      requires: 'nothing',
      filtersBy: ['node'],
      handler: request => nodes(deps, request),
    },
  },
  {
    path: '/v1/coordinate/node/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the coordinate of a node',
      parameters: { ...waiting, segment: 'Consul Enterprise only: every named segment is empty.' },
      requires: { resource: 'node', access: 'read', name: ({ rest }) => rest },
      filtersBy: ['node'],
      reads: readsNamedNode,
      handler: request => node(deps, request),
    },
  },
  {
    path: '/v1/coordinate/update',
    accepts: 'forwarded',
    PUT: {
      summary: 'Set the coordinate of a node',
      body: '`Node` and `Coord`.',
      requires: { checkedByHandler: '`node:write` on the node named in the body' },
      filtersBy: 'nothing',
      handler: request => update(deps, request),
    },
    bodyLimit,
    datacenterOf: namedDatacenter,
  },
]

function nodes({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respond(request, {
    topic: catalog.coordinates.topics.all(),
    varyBy: ['segment'],
    build: (_isClientWaiting, aclFilter) =>
      builtJson(
        JSON.stringify(
          aclFilter
            .of(inSegment(catalog.coordinates.all(), request), one => aclFilter.canRead('node', one.node))
            .map(nodeCoordinateJson),
        ),
      ),
  })
}

function node({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const name = required(request.rest, 'Missing node name')
  return reads.respond(request, {
    topic: catalog.coordinates.topics.one(name),
    varyBy: ['segment'],
    build: (_isClientWaiting, aclFilter) => {
      const found = catalog.coordinates.get(name)
      // The request's letter case may differ from the stored name, which the ACL rules apply to.
      if (found !== undefined && !aclFilter.canRead('node', found.node))
        throw denied(request.caller, 'node', 'read', name)
      const matching = inSegment(found === undefined ? [] : [found], request)
      return matching.length === 0 ? notFoundBody : builtJson(JSON.stringify(matching.map(nodeCoordinateJson)))
    },
  })
}

/** Network segments are not supported, so every named segment is empty. */
const inSegment = (list: readonly NodeCoordinate[], { query }: ApiRequest): readonly NodeCoordinate[] =>
  query.first('segment') === '' ? list : []

async function update({ catalog }: RouteDeps, { body, caller }: ApiRequest): Promise<ApiResponse> {
  const moved = readCoordinateUpdate(body)
  await catalog.execute(
    guarded(caller, updateCoordinates([moved]), state => {
      authorizeNodeWrite(caller, state, moved.node)
    }),
  )
  return empty()
}

/** Returns the servers' WAN coordinates by datacenter, nearest first. A single server has the initial coordinate. */
function datacenters({ coordinates, membership }: RouteDeps): readonly DatacenterCoordinatesJson[] {
  const known =
    coordinates?.ofDatacenters()
    ?? membership.datacenters().map(datacenter => ({
      datacenter,
      servers: membership
        .wanMembers()
        .filter(({ tags }) => tags.dc === datacenter)
        .map(({ name }) => ({
          node: name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name,
          coordinate: startCoordinate,
        })),
    }))
  return known.map(({ datacenter, servers }) => ({
    Datacenter: datacenter,
    AreaID: 'wan',
    Coordinates: servers.map(nodeCoordinateJson),
  }))
}
