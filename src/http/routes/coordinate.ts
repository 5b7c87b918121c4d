import { denied } from '../../acl/policy/index.js'
import { authorizeNodeWrite, guarded, updateCoordinates, type NodeCoordinate } from '../../catalog/index.js'
import { startCoordinate } from '../../catalog/model/coordinate.js'
import { empty, json, type ApiResponse } from '../response/api-response.js'
import { waiting } from '../parameters.js'
import { readCoordinateUpdate } from '../request/coordinate-body.js'
import type { Deps } from '../deps.js'
import { builtJson } from '../reads/reads.js'
import type { ApiRequest, Route } from '../route.js'
import { required } from '../reads/selection.js'
import { coordinateJson, nodeCoordinateJson } from '../serializers/coordinate-json.js'

/** The body is a name and a few numbers. */
const bodyLimit = (): number => 16 * 1024

/** `/v1/coordinate/*`: the network coordinates of nodes and servers. */
export const coordinateRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/coordinate/datacenters',
    accepts: 'forwarded',
    GET: {
      summary: 'List the coordinates of servers by datacenter',
      needs: 'nothing',
      shows: 'nothing secret',
      answer: () => json(datacenters(deps)),
    },
  },
  {
    path: '/v1/coordinate/nodes',
    accepts: 'forwarded',
    GET: {
      summary: 'List the coordinates of nodes',
      parameters: { ...waiting, segment: 'Consul Enterprise only: every named segment is empty.' },
      needs: 'nothing',
      shows: ['node'],
      answer: request => nodes(deps, request),
    },
  },
  {
    path: '/v1/coordinate/node/*',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the coordinate of a node',
      parameters: { ...waiting, segment: 'Consul Enterprise only: every named segment is empty.' },
      needs: { resource: 'node', access: 'read', name: ({ rest }) => rest },
      shows: ['node'],
      answer: request => node(deps, request),
    },
  },
  {
    path: '/v1/coordinate/update',
    accepts: 'forwarded',
    PUT: {
      summary: 'Set the coordinate of a node',
      body: '`Node` and `Coord`.',
      needs: { decidedInside: '`node:write` on the node named in the body' },
      shows: 'nothing secret',
      answer: request => update(deps, request),
    },
    bodyLimit,
  },
]

function nodes({ catalog, reads }: Deps, request: ApiRequest): Promise<ApiResponse> {
  return reads.answer(request, {
    topic: catalog.coordinates.topics.all(),
    shapedBy: ['segment'],
    build: (_isClientWaiting, aclFilter) =>
      builtJson(
        JSON.stringify(
          aclFilter
            .of(inSegment(catalog.coordinates.all(), request), one => aclFilter.sees('node', one.node))
            .map(nodeCoordinateJson),
        ),
      ),
  })
}

function node({ catalog, reads }: Deps, request: ApiRequest): Promise<ApiResponse> {
  const name = required(request.rest, 'Missing node name')
  return reads.answer(request, {
    topic: catalog.coordinates.topics.one(name),
    shapedBy: ['segment'],
    build: (_isClientWaiting, aclFilter) => {
      const found = catalog.coordinates.get(name)
      // The request's letter case may differ from the stored name, which the ACL rules apply to.
      if (found !== undefined && !aclFilter.sees('node', found.node)) throw denied(request.caller, 'node', 'read', name)
      const shown = inSegment(found === undefined ? [] : [found], request)
      return shown.length === 0
        ? { status: 404, type: '', bytes: Buffer.alloc(0) }
        : builtJson(JSON.stringify(shown.map(nodeCoordinateJson)))
    },
  })
}

/** Network segments are not supported, so every named segment is empty. */
const inSegment = (list: readonly NodeCoordinate[], { query }: ApiRequest): readonly NodeCoordinate[] =>
  query.first('segment') === '' ? list : []

async function update({ catalog }: Deps, { body, caller }: ApiRequest): Promise<ApiResponse> {
  const moved = readCoordinateUpdate(body)
  await catalog.execute(
    guarded(caller, updateCoordinates([moved]), state => {
      authorizeNodeWrite(caller, state, moved.node)
    }),
  )
  return empty()
}

/** Returns the servers' WAN coordinates by datacenter, nearest first. A single server has the initial coordinate. */
function datacenters({ places, membership }: Deps) {
  const known =
    places?.ofDatacenters()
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
    Coordinates: servers.map(({ node: name, coordinate }) => ({
      Node: name,
      Segment: '',
      Coord: coordinateJson(coordinate),
    })),
  }))
}
