import type { Fields } from '../../../lib/data/plain-data.js'
import type { AgentSelfJson } from '../../../model/api/agent.js'
import { AclFilter } from '../../../policy/index.js'
import { agentRead } from '../../access/agent-requirements.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { filter } from '../../parameters.js'
import { itemFilter } from '../../reads/item-filter.js'
import { ChangeCount } from '../../reads/change-count.js'
import { builtJson } from '../../reads/reads.js'
import type { ApiRequest, RouteHandler, Route } from '../../route.js'
import { agentStats } from '../../serializers/agent-stats.js'
import { hostReport } from '../../serializers/host-report.js'
import { isReadinessLevel, readinessLevels, readyAt } from '../../../agent/index.js'
import { consentNotice, isSingleServer, restartJson } from '../../../config/index.js'
import { maskMessage } from '../../../lib/text/secret-values.js'
import { workingDirectory } from '../../../lib/fs/paths.js'
import { warningHeader } from '../../middleware/registration-warnings.js'
import { buildDate, consulVersions, nodeMetaOf } from '../../../consul-version.js'
import { version } from '../../../version.js'
import { aclFilterHeaders } from '../../reads/acl-filter-headers.js'
import { memberJson, lostContactJson } from '../../serializers/agent-json.js'
import { coordinateJson } from '../../serializers/coordinate-json.js'
import { debugConfigJson } from '../../serializers/debug-config-json.js'
import { badParameter } from '../../request/bad-parameter.js'

/** `/v1/agent/self`, `members`, `host`, `ready` and `version`. */
export const agentSelfRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/self',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show the agent and its settings',
      details:
        '`Config.ConfigPaths` lists the configuration files and directories. A relative path, there or in `DebugConfig`, starts at `Config.WorkingDirectory`. `Config.HasClusterPort` is false if the agent does not listen on `Member.Port`, for example because another agent holds that port. `Config.Insecure` describes what the consent to unprotected ports allows, and is empty without consent.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: cachedSelf(deps),
    },
  },
  {
    path: '/v1/agent/members',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List the members of the cluster',
      parameters: {
        ...filter,
        wan: 'Any non-empty value lists the servers of all datacenters.',
        segment: 'Consul Enterprise only: any value other than `_all` is rejected.',
      },
      requires: 'nothing',
      filtersBy: ['node'],
      handler: request => members(deps, request),
    },
  },
  {
    path: '/v1/agent/host',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show host information',
      requires: { resource: 'operator', access: 'read' },
      filtersBy: 'nothing',
      handler: async () => json(await hostReport(deps.settings().dataDir, deps.clock.now())),
    },
  },
  {
    path: '/v1/agent/ready',
    accepts: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Check whether the agent is ready',
      details: 'A 503 response gives the reason and what to do.',
      parameters: {
        level:
          '`writable` (default): registrations succeed. `serving`: DNS queries and stale reads succeed. `started`: the agent is running.',
      },
      requires: 'nothing',
      filtersBy: 'nothing',
      handler: request => ready(deps, request),
    },
  },
  versionRoute,
]

const versionRoute: Route = {
  path: '/v1/agent/version',
  accepts: 'local',
  whileNotReady: true,
  GET: {
    summary: 'Show the version',
    details: "`HumanVersion` is the Consul version that the agent reports, and `SHA` is muster's version.",
    requires: 'nothing',
    filtersBy: 'nothing',
    handler: ({ consul }) => json({ SHA: version, BuildDate: buildDate, HumanVersion: consul.reported, FIPS: '' }),
  },
}

/** Nanoseconds per millisecond. */
const nanoseconds = 1e6

/** Maximum age in milliseconds of the constantly changing parts of `/v1/agent/self`. */
const maxAge = 1000

/**
 * Caches the response, since clients poll it. Settings, registrations and members are always current; volatile values
 * (uptime, memory, revisions, the coordinate) are at most a second old.
 */
function cachedSelf(deps: RouteDeps): RouteHandler {
  const { settings, agent, membership, clock, reads } = deps
  const changes = new ChangeCount(() => [
    settings(),
    agent.lastReload,
    agent.services().changes,
    agent.checks().changes,
    membership.members(),
    membership.leader(),
    Math.floor(clock.monotonic() / maxAge),
  ])
  return request => reads.respondLocal(request, changes, [], async () => builtJson(JSON.stringify(await self(deps))))
}

/** Consul's client and Prometheus decode this as a map of objects, so every top-level value must be an object. */
async function self({ settings, agent, membership, coordinates, clock, clusterPort = 0 }: RouteDeps) {
  const now = settings()
  const consul = consulVersions[now.consulVersion]
  const member = membership.members().find(({ name }) => name === now.nodeName)
  return {
    Config: {
      Datacenter: now.datacenter,
      PrimaryDatacenter: now.primaryDatacenter,
      NodeName: now.nodeName,
      NodeID: agent.nodeId,
      ...consul.build,
      Server: now.server,
      Version: consul.reported,
      MusterVersion: version,
      // In nanoseconds. Patroni reads this for the shortest TTL that it may request.
      SessionTTLMin: Math.round(now.sessionTtlMin * nanoseconds),
      NeedsRestart: agent.lastReload.needsRestart.map(restartJson),
      ConfigPaths: agent.configPaths,
      WorkingDirectory: workingDirectory(),
      HasClusterPort: clusterPort !== 0,
      Insecure: consentNotice(now) ?? '',
    },
    DebugConfig: agent.expansion.secrets.maskAll(debugConfigJson(now, agent.nodeId)),
    Coord: coordinates?.local === undefined ? null : coordinateJson(coordinates.local),
    Member: member === undefined ? null : memberJson(member, consul),
    Stats: await agentStats({ settings: now, agent, membership, uptime: clock.monotonic() }),
    Meta: nodeMetaOf(now),
    // Service mesh tools read this for the supported proxies, of which there are none.
    xDS: { SupportedProxies: {} },
  } satisfies Omit<AgentSelfJson, 'DebugConfig'> & Fields
}

async function members(
  { membership, readiness, filterWork }: RouteDeps,
  { query, caller, filtersBy, isClientWaiting, consul }: ApiRequest,
): Promise<ApiResponse> {
  const aclFilter = AclFilter.of(caller, filtersBy)
  const wan = query.first('wan') !== ''
  const segment = query.first('segment')
  if (wan && segment !== '' && segment !== '_all') throw badParameter('Cannot provide a segment with wan=true')
  if (segment !== '' && segment !== '_all')
    throw badParameter(`segment "${segment}" not found: there are no network segments`)
  const selection = itemFilter(query, 'member', filterWork)
  if (!wan) await membership.cache?.follow()
  const isSample = !wan && membership.cache?.isSample === true
  const lostContact = readiness.lostContact()
  const visible = wan
    ? aclFilter
        .of(membership.wanMembers(), one => aclFilter.canRead('node', nodeOfWanMember(one.name)))
        .map(member => memberJson(member, consul))
    : aclFilter
        .of(membership.members(), ({ name }) => aclFilter.canRead('node', name))
        .map(member => ({
          ...memberJson(member, consul),
          ...(lostContact !== undefined && lostContactJson(member, lostContact)),
        }))
  const matching = (await selection?.apply(visible, one => one, isClientWaiting)) ?? visible
  return json(matching, 200, [
    ...aclFilterHeaders({ leftOut: aclFilter.hasFiltered, isEmpty: matching.length === 0 }, caller, filtersBy),
    ...warningHeader(isSample ? ['the list is incomplete: this agent cannot fetch all members from a server'] : []),
  ])
}

/** WAN members are named `node.datacenter`. */
const nodeOfWanMember = (name: string): string => name.slice(0, name.lastIndexOf('.'))

async function ready({ agent, catalog, settings, readiness }: RouteDeps, { query }: ApiRequest): Promise<ApiResponse> {
  const requested = query.first('level')
  const level = requested === '' ? 'writable' : requested
  if (!isReadinessLevel(level))
    throw badParameter(`level=${level} is not a readiness level`, `levels are ${readinessLevels.join(', ')}`)
  const facts = { agent: agent.readiness(), singleServer: isSingleServer(settings()), loaded: catalog.loaded }
  // Level "started" needs no leader, so skip the status check, which is an RPC on a client agent.
  const response = readyAt(level, {
    ...facts,
    cluster: level === 'started' ? { writable: true } : await readiness.readiness(),
  })
  return response.ready
    ? json({ Ready: true })
    : json({ Ready: false, Reason: maskMessage(`${response.reason}; ${response.hint}`, agent.expansion.secrets) }, 503)
}
