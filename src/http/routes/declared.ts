import type { CatalogReads } from '../../catalog/index.js'
import type { ProblemJson } from '../../model/api/agent.js'
import type { DeclaredListJson } from '../../model/api/catalog.js'
import { checkPermission, type AclFilter } from '../../policy/index.js'
import type { RouteDeps } from '../deps.js'
import { waiting } from '../parameters.js'
import type { RequestQuery } from '../request/query.js'
import { json, type ApiResponse } from '../response/api-response.js'
import { mappedJsonList } from '../response/body-serializer.js'
import type { ApiRequest, Route } from '../route.js'
import { badParameter } from '../request/bad-parameter.js'

const types = ['key', 'query', 'node'] as const
type ListedType = (typeof types)[number]

const lookupTypes = ['query', 'node', 'service'] as const

/** Maximum objects in one response. */
const maxObjects = 10_000

/** `/v1/declared/*`: where the servers' files declare keys, prepared queries and nodes. */
export const declaredRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/declared/problems',
    accepts: 'forwarded',
    GET: {
      summary: 'List the problems of a declared query or node',
      details:
        "Returns a server's [problems](../../troubleshooting.md#problems) with the object, each with a `Code`, a `Subject`, a `Cause` and a `Remedy`.",
      parameters: {
        type: '`query`, `node`, or `service` for the nodes that declare it. Required.',
        name: 'The name of the query, node or service.',
      },
      requires: 'nothing',
      filtersBy: lookupTypes,
      handler: request => listProblems(deps, request),
    },
  },
  {
    path: '/v1/declared/*',
    accepts: 'forwarded',
    GET: {
      summary: 'List declared objects',
      details:
        '`*` is `key`, `query` or `node`. Returns the file and line that [declare](../../declared-data.md) each object, ordered by ID. '
        + 'The ID of a key is its name, and that of a node its name in lower case. Keys with `initial` are not listed. '
        + '`More` is true if the list ends at the [limit](../limits.md#declared-data).',
      parameters: {
        ...waiting,
        id: 'Return only the object with this ID.',
        prefix: 'Return only the objects whose ID has this prefix.',
        separator: 'Of the IDs that are equal up to the first separator after the prefix, return only the first.',
        after: 'Return only the objects after this ID, to continue a list.',
      },
      requires: {
        checkedByHandler: '`key:read` on one key, and `key:list` on lists of keys with `acl.enable_key_list_policy`',
      },
      filtersBy: types,
      handler: request => list(deps, request),
    },
  },
]

function oneOf<Type extends string>(allowed: readonly Type[], text: string): Type {
  const type = allowed.find(one => one === text)
  if (type !== undefined) return type
  throw badParameter('Invalid type of declared object', `use one of: ${allowed.join(', ')}`)
}

function listProblems({ declarations, agent }: RouteDeps, { query, caller }: ApiRequest): ApiResponse {
  const lookup = { type: oneOf(lookupTypes, query.first('type')), name: query.first('name') }
  const rows: readonly ProblemJson[] = (declarations?.problemsBehind(lookup, caller) ?? []).map(
    ({ code, subject, cause, remedy }) => ({
      Code: code,
      Subject: subject,
      Cause: cause,
      Remedy: remedy,
    }),
  )
  return json(rows.length === 0 ? rows : agent.expansion.secrets.maskAll(rows))
}

function list({ catalog, reads, settings }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { query, rest } = request
  const type = oneOf(types, rest)
  return reads.respond(request, {
    topic: catalog.origins.topics.all(),
    coarse: true,
    varyBy: ['id', 'prefix', 'separator', 'after'],
    authorize: caller => {
      if (type !== 'key') return
      if (query.has('id')) checkPermission(caller, 'key', 'read', query.first('id'))
      else if (settings().acl.enableKeyListPolicy) checkPermission(caller, 'key', 'list', query.first('prefix'))
    },
    build: (_isClientWaiting, aclFilter) => {
      const found: DeclaredListJson['Objects'][number][] = []
      for (const one of select(catalog, type, query, aclFilter)) if (found.push(one) > maxObjects) break
      const after = `,"More":${found.length > maxObjects}}`
      return { ...mappedJsonList(found.slice(0, maxObjects), one => one), before: '{"Objects":', after }
    },
  })
}

function* select(catalog: CatalogReads, type: ListedType, query: RequestQuery, aclFilter: AclFilter) {
  const prefix = query.first('prefix')
  const separator = query.first('separator')
  const after = Buffer.from(query.first('after'))
  let folder: string | undefined
  for (const id of query.has('id') ? [query.first('id')] : catalog.origins.ids(type, prefix)) {
    if (folder !== undefined && id.startsWith(folder)) continue
    const name = nameOf(catalog, type, id)
    const origin = catalog.origins.locationOf(type, id)
    if (name === undefined || origin === undefined || !aclFilter.canRead(type, name)) continue
    const end = separator === '' ? -1 : id.indexOf(separator, prefix.length)
    folder = end < 0 ? undefined : id.slice(0, end + separator.length)
    if (after.length === 0 || after.compare(Buffer.from(id)) < 0) yield { ID: id, Name: name, Origin: origin }
  }
}

/** The name that ACL rules apply to. */
const nameOf = ({ queries, nodes }: CatalogReads, type: ListedType, id: string): string | undefined =>
  type === 'key' ? id : type === 'query' ? queries.get(id)?.name : nodes.find(id)?.node
