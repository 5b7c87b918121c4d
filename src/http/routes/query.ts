import { checkPermission, denied, AclFilter } from '../../policy/index.js'
import type { Caller } from '../../model/acl/access.js'
import { criticalRequests } from '../../model/catalog/destinations.js'
import { failoverWarning } from '../../model/catalog/failover-warning.js'
import { randomUUID } from 'node:crypto'
import { isIP } from 'node:net'
import {
  assertQueryId,
  createQuery,
  deleteQuery,
  isTemplate,
  resolveQuery,
  runQuery,
  updateQuery,
  type Instance,
  type QueryData,
  type QueryRun,
  guarded,
} from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import { empty, json, type ApiResponse } from '../response/api-response.js'
import type { RouteDeps } from '../deps.js'
import { cached, freshness, waiting } from '../parameters.js'
import { freshRead } from '../reads/fresh-read.js'
import { aclFilterHeaders } from '../reads/acl-filter-headers.js'
import { readQuery } from '../request/query-body.js'
import { agentHeader, addressTranslationFor } from '../middleware/forwarding.js'
import { warningHeader } from '../middleware/registration-warnings.js'
import { builtJson } from '../reads/reads.js'
import type { ApiRequest, Route } from '../route.js'
import { hiddenToken, QueryNodes, preparedQueryJson } from '../serializers/query-json.js'
import { jsonList, mappedJsonList } from '../response/body-serializer.js'
import { badParameter } from '../request/bad-parameter.js'

/** Large enough for hundreds of tags and datacenters, yet small enough to evaluate on every execution. */
const bodyLimit = (): number => 64 * 1024

/** `/v1/query`: prepared queries by ID, with `/execute` and `/explain` by ID or name. */
export const queryRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/query',
    accepts: 'forwarded',
    GET: {
      summary: 'List prepared queries',
      parameters: waiting,
      requires: 'nothing',
      filtersBy: ['query', 'secrets'],
      handler: request => list(deps, request),
    },
    POST: {
      summary: 'Create a prepared query',
      body: 'The query: `Name`, `Service`, `DNS`, `Template` and so on.',
      requires: { checkedByHandler: '`query:write` on the name in the body, if it has one' },
      filtersBy: 'nothing',
      handler: request => create(deps, request),
    },
    bodyLimit,
  },
  {
    path: '/v1/query/*',
    accepts: 'forwarded',
    bodyLimit,
    GET: {
      summary: 'Show a prepared query',
      parameters: waiting,
      requires: { checkedByHandler: '`query:read` on its name, or `acl:write`; none if it has no name' },
      filtersBy: ['query', 'secrets'],
      handler: request => show(deps, request),
    },
    PUT: {
      summary: 'Update a prepared query',
      body: 'The complete query, as for creation.',
      requires: { checkedByHandler: '`query:write` on both the old and the new name' },
      filtersBy: 'nothing',
      handler: request => update(deps, request),
    },
    DELETE: {
      summary: 'Delete a prepared query',
      requires: { checkedByHandler: '`query:write` on its name, if it has one' },
      filtersBy: 'nothing',
      handler: request => remove(deps, request),
    },
    suffixes: suffixesOf(deps),
  },
]

/** The endpoints that follow a query's name or ID. */
function suffixesOf(deps: RouteDeps): NonNullable<Route['suffixes']> {
  const nodes = new QueryNodes()
  return {
    '/execute': {
      accepts: 'forwarded',
      GET: {
        summary: 'Run a prepared query',
        parameters: {
          ...freshness,
          ...cached,
          near: 'Sort by distance from this node, nearest first; `_agent` is the node of the agent, `_ip` that of the client.',
          limit: 'Maximum number of instances. Those with the best priority come first.',
          connect: '`true` returns no instances, since muster has no service mesh.',
          critical:
            '`none`, `last-resort` or `all`. Adds the field `Critical` with those unhealthy instances, and `Ordered`, which is true if the nearest instance comes first. Not in Consul.',
        },
        requires: 'nothing',
        filtersBy: ['node', 'service'],
        handler: request => execute(deps, nodes, request),
      },
    },
    '/explain': {
      accepts: 'forwarded',
      GET: {
        summary: 'Explain a prepared query',
        parameters: freshness,
        requires: { checkedByHandler: '`query:read` on the name of the matching query, or `acl:write`' },
        filtersBy: ['query', 'secrets'],
        handler: request => explain(deps, request),
      },
    },
  }
}

function list({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return reads.respond(request, {
    topic: catalog.queries.topics.all(),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) =>
      mappedJsonList(
        aclFilter.of(
          catalog.queries.all(),
          one => aclFilter.canReadSecrets || (hasName(one) && aclFilter.canRead('query', one.name)),
        ),
        one => preparedQueryJson(one, aclFilter.canReadSecrets),
      ),
  })
}

function show({ catalog, reads }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const id = request.rest
  assertQueryId(id)
  return reads.respond(request, {
    topic: catalog.queries.topics.one(id),
    varyBy: [],
    build: (_isClientWaiting, aclFilter) => {
      const found = catalog.queries.get(id)
      if (found === undefined) throw notFound()
      // Anyone who knows the ID of an unnamed query may read it.
      if (hasName(found) && !aclFilter.canReadSecrets && !aclFilter.canRead('query', found.name))
        throw deniedQuery(request, found)
      return builtJson(JSON.stringify([preparedQueryJson(found, aclFilter.canReadSecrets)]))
    },
  })
}

async function create({ catalog }: RouteDeps, { body, caller, cause }: ApiRequest): Promise<ApiResponse> {
  const query = readQuery(body)
  requireQueryWrite(caller, query)
  checkToken(query)
  if (query.id !== '') throw new MusterError('QUERY_INVALID', 'ID must be empty when creating a new prepared query')
  const { result } = await catalog.execute(createQuery({ ...query, id: randomUUID() }), cause)
  return json({ ID: result })
}

async function update({ catalog }: RouteDeps, { body, rest, caller, cause }: ApiRequest): Promise<ApiResponse> {
  const query = { ...readQuery(body), id: rest }
  requireQueryWrite(caller, query)
  checkToken(query)
  await catalog.execute(
    guarded(caller, updateQuery(query), state => {
      requireQueryWrite(caller, state.queries.get(rest), rest)
    }),
    cause,
  )
  return empty()
}

async function remove({ catalog }: RouteDeps, { rest, caller, cause }: ApiRequest): Promise<ApiResponse> {
  await catalog.execute(
    guarded(caller, deleteQuery(rest), state => {
      requireQueryWrite(caller, state.queries.get(rest), rest)
    }),
    cause,
  )
  return empty()
}

function execute(deps: RouteDeps, nodes: QueryNodes, request: ApiRequest): Promise<ApiResponse> {
  const { catalog, random, datacenters } = deps
  const settings = deps.settings()
  const { nodeName, datacenter } = settings
  const critical = readCritical(request)
  const run: QueryRun = {
    withCritical: critical === 'last-resort',
    withAllCritical: critical === 'all',
    near: request.query.first('near'),
    limit: readLimit(request),
    connect: readConnect(request),
    agentNode: request.header(agentHeader) ?? nodeName,
    address: clientAddress(request),
  }
  return freshRead(deps, request, async () => {
    const token = resolveQuery(catalog, request.rest)?.token ?? ''
    const caller =
      token === '' || request.caller.unrestricted ? request.caller : await deps.callers.ofStoredToken(token)
    const aclFilter = AclFilter.of(caller, request.filtersBy)
    const outcome = await runQuery(
      {
        catalog,
        datacenter,
        random,
        isMachine: caller.authorizer.binding?.isLocal === true,
        ...(datacenters !== undefined && { others: datacenters, token: () => caller.secret }),
        ...(!aclFilter.isDisabled && {
          sees: (_query: QueryData, { node, service }: Instance) => aclFilter.canReadInstance(node.node, service.name),
        }),
      },
      request.rest,
      run,
    )
    if (outcome === undefined) throw notFound()
    const { query, instances, failovers, failedDatacenters = [] } = outcome
    const translation = addressTranslationFor(request, outcome.datacenter, settings)
    // Anyone may execute any query, but a caller that cannot read its service must not even learn the name.
    const service = aclFilter.canRead('service', query.service.service) ? query.service.service : ''
    // The token of a query reveals only what the query selects.
    const ownFilter = AclFilter.of(request.caller, request.filtersBy)
    const unhealthy = (outcome.critical ?? [])
      .filter(one => ownFilter.canReadInstance(one.node.node, one.service.name))
      .map(one => nodes.json(one, outcome.datacenter, translation))
    const additions = critical === undefined ? '' : `,"Critical":[${unhealthy.join()}],"Ordered":${outcome.ordered}`
    const members = {
      before: `"Service":${JSON.stringify(service)},"Nodes":`,
      ...jsonList(instances, one => nodes.json(one, outcome.datacenter, translation)),
      after: `,"DNS":{"TTL":${JSON.stringify(query.ttl)}},"Datacenter":${JSON.stringify(outcome.datacenter)},"Failovers":${failovers}${additions}`,
    }
    // Reveal nothing about the query's own token to the caller.
    const filtersBy = token === '' ? request.filtersBy : 'nothing'
    const reads = token === '' ? ([{ resource: 'service', isHidden: true }, { resource: 'node' }] as const) : []
    const filtering = { leftOut: aclFilter.hasFiltered, isEmpty: instances.length === 0 }
    // The status stays 200, as in Consul.
    const warnings = failedDatacenters.map(failoverWarning)
    return {
      members,
      headers: [...aclFilterHeaders(filtering, request.caller, filtersBy, reads), ...warningHeader(warnings)],
    }
  })
}

function explain(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  return freshRead(deps, request, () => {
    const found = resolveQuery(deps.catalog, request.rest)
    if (found === undefined) throw notFound()
    const aclFilter = AclFilter.of(request.caller, request.filtersBy)
    if (!aclFilter.canReadSecrets && !(hasName(found) && aclFilter.canRead('query', found.name)))
      throw deniedQuery(request, found)
    return { members: `"Query":${JSON.stringify(preparedQueryJson(found, aclFilter.canReadSecrets))}` }
  })
}

/** A template counts as named even if its name is empty. Any other unnamed query belongs to a session. */
const hasName = (query: QueryData): boolean => query.name !== '' || isTemplate(query)

/**
 * Requires query:write, except for an unnamed query. `id` is set if the query was looked up by ID.
 * @throws MusterError ACL_DENIED (403)
 */
function requireQueryWrite(caller: Caller, query: QueryData | undefined, id?: string): void {
  if (query === undefined || !hasName(query)) return
  checkPermission(caller, 'query', 'write', id === undefined ? query.name : { found: query.name, by: id })
}

const deniedQuery = ({ caller, rest }: ApiRequest, { name }: QueryData): MusterError =>
  denied(caller, 'query', 'read', { found: name, by: rest })

/** Rejects a query that was read with a redacted token and is being written back. */
function checkToken({ token }: QueryData): void {
  if (token !== hiddenToken) return
  throw new MusterError(
    'QUERY_INVALID',
    `Invalid prepared query: Bad Token '${hiddenToken}', it looks like a query definition with a redacted token was submitted`,
  )
}

const notFound = (): MusterError => new MusterError('QUERY_NOT_FOUND', 'Query not found', { status: 404 })

function readLimit({ query }: ApiRequest): number {
  const text = query.first('limit')
  if (text === '') return 0
  if (!/^[+-]?\d{1,9}$/.test(text)) {
    throw new MusterError('HTTP_PARAMETER', `Bad limit: strconv.Atoi: parsing ${JSON.stringify(text)}: invalid syntax`)
  }
  return Math.max(0, Number(text))
}

function readCritical({ query }: ApiRequest): (typeof criticalRequests)[number] | undefined {
  const value = criticalRequests.find(one => one === query.first('critical'))
  if (value !== undefined || !query.has('critical')) return value
  throw badParameter(`?critical must be one of ${criticalRequests.join(', ')}`)
}

function readConnect({ query }: ApiRequest): boolean {
  const text = query.first('connect')
  const value = text === '' ? false : parseBool(text)
  if (value !== undefined) return value
  throw badParameter(
    `Error parsing 'connect' value: strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`,
  )
}

/**
 * Returns the client's address for `_ip`: the first in X-Forwarded-For, otherwise the peer's. It can be forged but
 * affects only the order.
 */
function clientAddress({ header, client }: ApiRequest): string {
  const forwarded = header('x-forwarded-for')?.split(',')[0]?.trim() ?? ''
  return isIP(forwarded) > 0 ? forwarded : (client ?? '')
}
