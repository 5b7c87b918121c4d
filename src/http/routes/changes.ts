import { firstOf } from '../../lib/async/first-of.js'
import type { RequestedRead } from '../../model/acl/access.js'
import { isChangeEntry, mergeCursors, mergeResults } from '../../changes/index.js'
import { waitAtMost } from '../../lib/async/wait-at-most.js'
import { list, text } from '../../lib/json/lenient.js'
import { fieldsOf } from '../../lib/data/plain-data.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
import type { ChangeLogJson } from '../../model/api/changes.js'
import type { ChangeEntry } from '../../model/changes.js'
import { checkPermission } from '../../policy/index.js'
import { ChangeFilter, changeResources } from '../access/change-filter.js'
import type { ChangeLogs, RouteDeps } from '../deps.js'
import { aclFilterHeaders } from '../reads/acl-filter-headers.js'
import { readChangeSelection } from '../request/change-query.js'
import { json, type ApiResponse } from '../response/api-response.js'
import type { ApiRequest, Route } from '../route.js'
import { changeJson } from '../serializers/change-json.js'
import { agentHeader } from '../middleware/forwarding.js'

const parameters = {
  service: 'Only the changes of this service, and of the nodes that had it.',
  deployments: 'With `service`, also the `deployed` entries of the nodes that have an instance of it now.',
  node: 'Only the changes on this node.',
  key: 'Only the changes of the keys with this prefix.',
  accessor: 'Only the changes by or of the token whose accessor ID starts with this. Requires `acl:read`.',
  since: 'Only later changes: an age such as `2h` or `7d`, a time in RFC 3339, or Unix time.',
  until: 'Only earlier changes, in the same forms.',
  limit: 'How many of the newest changes to return. Default: 100.',
  after: 'The `Cursor` of an earlier response, to get only the changes since then.',
  timeout: 'How long to search; at most `4s`, which is the default. A gap with `TimedOut` marks what was not searched.',
}

/** `/v1/changes`: the change logs of all servers. Not in Consul. */
export const changeRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/changes',
    accepts: 'forwarded',
    GET: {
      summary: 'List recent changes',
      details:
        '`Changes` has the [entries](../change-log.md), oldest first. `Unresponsive` names the servers whose entries are missing unless another server has a copy, and `Truncated` is true if more than `limit` match. `Time` is the current time on the server, and `RetainedSince` is the time before which its entries have expired.',
      parameters: {
        ...parameters,
        local: "Only this server's own entries.",
        copies: 'With `local`, also the entries of its copies that no other server can return.',
      },
      requires: { checkedByHandler: '`acl:read` to see who made a change' },
      filtersBy: changeResources,
      handler: request => changes(deps, request),
    },
  },
]

/** How long a server may take to respond after its search has timed out, in milliseconds. */
const responseMs = 1000

/** One server's share of a response. */
interface ServerChanges {
  readonly entries: readonly ChangeEntry[]
  readonly isTruncated: boolean
  readonly isFiltered: boolean
  readonly cursor: string
}

function selectedReads({ query }: ApiRequest): readonly RequestedRead[] {
  if (query.has('key')) return [{ resource: 'key', name: query.first('key'), isPrefix: true }]
  const node = { resource: 'node', name: query.first('node') || undefined } as const
  return query.has('service') ? [{ resource: 'service', name: query.first('service') }, node] : [node]
}

async function changes(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { changeLog, settings, clock, log } = deps
  const { query, caller } = request
  if (changeLog === undefined) throw new MusterError('CHANGES_UNAVAILABLE', 'only a server has a change log')
  if (query.first('accessor') !== '') checkPermission(caller, 'acl', 'read')
  const { limit, timeout } = readChangeSelection(query, clock.now())
  const filter = new ChangeFilter(caller)
  if (!filter.canReadAny) {
    const headers = aclFilterHeaders({ leftOut: true, isEmpty: true }, caller, changeResources, selectedReads(request))
    return json({ Changes: [], Truncated: false, Unresponsive: [], Cursor: '', ...logTimes(deps) }, 200, headers)
  }
  const others = query.has('local') ? [] : changeLog.otherServers()
  const own = { name: settings().nodeName }

  const attempt = (read: Promise<ServerChanges>): Promise<ServerChanges | undefined> =>
    waitAtMost(clock, timeout + responseMs, read).catch((error: unknown) => {
      if (errorCode(error) === 'CHANGES_BUSY') throw error
      log.debug("failed to read a server's change log", { error: errorMessage(error) })
      return undefined
    })
  const results = await firstOf(request.abortSignal(), signal =>
    Promise.all([
      attempt(readOwn(deps, changeLog, request, signal)),
      ...others.map(async server => (server.isDown ? undefined : attempt(readOther(server, request, signal)))),
    ]),
  )
  const servers = [own, ...others]
  const entries = mergeResults(results.map(result => result?.entries ?? []))
  const body: ChangeLogJson = {
    Changes: entries.slice(-limit).map(changeJson),
    Truncated: entries.length > limit || results.some(result => result?.isTruncated),
    Unresponsive: servers.flatMap(({ name }, at) => (results[at] === undefined ? filter.serverName(name) : [])).sort(),
    Cursor: mergeCursors([query.first('after'), ...results.map(result => result?.cursor ?? '')]),
    ...logTimes(deps),
  }
  // The header must not reveal whether a name that the caller may not read has any entries.
  const selectsHidden = (['service', 'node', 'key'] as const).some(
    resource => query.first(resource) !== '' && !caller.authorizer.allows(resource, 'read', query.first(resource)),
  )
  const leftOut = selectsHidden || results.some(result => result?.isFiltered)
  return json(body, 200, aclFilterHeaders({ leftOut, isEmpty: false }, caller, changeResources))
}

/** With these, a client can tell a time without changes from a time that the log does not cover. */
function logTimes({ clock, settings }: RouteDeps): Readonly<Record<'Time' | 'RetainedSince', string>> {
  const now = clock.now()
  const retainedSince = Math.max(0, now - settings().changeLog.maxAge)
  return { Time: new Date(now).toISOString(), RetainedSince: new Date(retainedSince).toISOString() }
}

async function readOwn(
  { catalog, clock }: RouteDeps,
  changeLog: ChangeLogs,
  request: ApiRequest,
  signal: AbortSignal,
): Promise<ServerChanges> {
  const { query } = request
  const nodesOf = (name: string): readonly string[] =>
    catalog.health
      .instances(name)
      .filter(({ service }) => request.caller.authorizer.allows('service', 'read', service.name))
      .map(({ node }) => node.node)
  const selection = readChangeSelection(query, clock.now(), nodesOf)
  const filter = new ChangeFilter(request.caller)
  const { entries, isTruncated, cursor } = await changeLog.read(
    {
      ...selection,
      withCopies: query.has('copies') || !query.has('local'),
      caller: `${request.cause().address ?? ''} ${request.caller.token?.accessor ?? ''}`,
      cursor: query.first('after'),
      // What is redacted must not select an entry either.
      matches: entry => selection.matches(entry) && filter.canRead(entry) && selection.matches(filter.redact(entry)),
    },
    signal,
  )
  return {
    entries: entries.map(entry => filter.redact(entry)),
    isTruncated,
    isFiltered: filter.hasFiltered,
    cursor,
  }
}

/** The other server filters by the caller's token itself. */
async function readOther(
  server: ReturnType<ChangeLogs['otherServers']>[number],
  { query, caller, cause }: ApiRequest,
  signal: AbortSignal,
): Promise<ServerChanges> {
  const forwarded = [...query.entries()].filter(([name]) => Object.hasOwn(parameters, name))
  const search = new URLSearchParams(forwarded.map(([name, value]): [string, string] => [name, value]))
  // The recovery token has no accessor, and must not leave this agent.
  const headers = caller.token === undefined || caller.secret === '' ? [] : [tokenHeader, tokenForHeader(caller.secret)]
  // The other server shares its disk between callers, which it tells apart by their addresses too.
  const { address } = cause()
  if (address !== undefined) headers.push('x-forwarded-for', address, agentHeader, 'server')
  const response = await server.request(
    { method: 'GET', target: `/v1/changes?local&copies&${search.toString()}`, headers },
    signal,
  )
  const { Changes, Truncated, Unresponsive, Cursor } = fieldsOf(response.status === 200 && JSON.parse(response.body))
  if (!Array.isArray(Changes) || list(Unresponsive).length > 0)
    throw new Error(`${server.name} responded with ${response.status}, and without its changes`)
  return {
    entries: Changes.filter(isChangeEntry),
    isTruncated: Truncated === true,
    isFiltered: response.isFiltered === true,
    cursor: text(Cursor),
  }
}
