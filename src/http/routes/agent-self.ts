import { Sight } from '../../acl/index.js'
import { agentRead } from '../access/agent-needs.js'
import { json, type Answer } from '../answer/answer.js'
import type { Deps } from '../deps.js'
import { ChangeCount } from '../reads/change-count.js'
import { builtJson } from '../reads/reads.js'
import type { ApiRequest, Handler, Route } from '../route.js'
import { agentStats } from '../views/agent-stats.js'
import { hostReport } from '../views/host-report.js'
import { isReadinessLevel, readinessLevels, readyAt } from '../../agent/index.js'
import { isAlone } from '../../config/index.js'
import { MusterError } from '../../common/errors.js'
import { apiVersion, version } from '../../common/version.js'
import { sightHeaders } from '../reads/sight-headers.js'
import { memberView, unheardView } from '../views/agent-views.js'
import { coordinateView } from '../views/coordinate-views.js'
import { debugConfigView } from '../views/debug-config-view.js'
import { restartsView } from '../views/reload-views.js'

/** What the agent is: `/v1/agent/self`, `members`, `host`, `ready`. */
export const agentSelfRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/agent/self',
    reach: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show the agent and its settings',
      needs: agentRead(deps),
      shows: 'nothing secret',
      answer: keptSelf(deps),
    },
  },
  {
    path: '/v1/agent/members',
    reach: 'local',
    whileNotReady: true,
    GET: {
      summary: 'List the members of the cluster',
      parameters: {
        wan: 'Any non-empty value lists the servers of all datacenters.',
        segment: 'Consul Enterprise only: any value other than `_all` is rejected.',
      },
      needs: 'nothing',
      shows: ['node'],
      answer: request => members(deps, request),
    },
  },
  {
    path: '/v1/agent/host',
    reach: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Show host information',
      needs: { resource: 'operator', access: 'read' },
      shows: 'nothing secret',
      answer: async () => json(await hostReport(deps.settings().dataDir, deps.clock.now())),
    },
  },
  {
    path: '/v1/agent/ready',
    reach: 'local',
    whileNotReady: true,
    GET: {
      summary: 'Check whether the agent is ready',
      details: 'A 503 response gives the reason and what to do.',
      parameters: {
        level:
          '`writable` (default): registrations succeed. `serving`: DNS queries and stale reads succeed. `started`: the agent is running.',
      },
      needs: 'nothing',
      shows: 'nothing secret',
      answer: request => ready(deps, request),
    },
  },
]

/** Of a millisecond. */
const nanoseconds = 1e6

/** Milliseconds that those parts of `/v1/agent/self` may be old which move all the time. */
const maxAge = 1000

/**
 * Programs ask for this again and again, so it is kept. What was told to the agent and who its members are is of the
 * moment; figures that move by themselves (uptime, memory, revisions, the coordinate) are at most a second old.
 */
function keptSelf(deps: Deps): Handler {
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
  return request => reads.own(request, changes, [], async () => builtJson(JSON.stringify(await self(deps))))
}

/** Consul's own client and Prometheus read this as objects by section: nothing else may stand at the top. */
async function self({ settings, agent, membership, places, clock }: Deps) {
  const now = settings()
  const member = membership.members().find(({ name }) => name === now.nodeName)
  return {
    Config: {
      Datacenter: now.datacenter,
      PrimaryDatacenter: now.primaryDatacenter,
      NodeName: now.nodeName,
      NodeID: agent.nodeId,
      Revision: '',
      Server: now.server,
      Version: apiVersion,
      MusterVersion: version,
      // In nanoseconds: Patroni looks here for the shortest TTL that it may ask for.
      SessionTTLMin: Math.round(now.sessionTtlMin * nanoseconds),
      NeedsRestart: restartsView(agent.lastReload.needsRestart),
    },
    DebugConfig: debugConfigView(now, agent.nodeId),
    Coord: places?.own === undefined ? null : coordinateView(places.own),
    Member: member === undefined ? null : memberView(member),
    Stats: await agentStats({ settings: now, agent, membership, uptime: clock.monotonic() }),
    Meta: now.nodeMeta,
    // Tools of the service mesh look here for the proxies that the agent can configure: none.
    xDS: { SupportedProxies: {} },
  }
}

function members({ membership, standing }: Deps, { query, caller, shows }: ApiRequest): Answer {
  const sight = Sight.of(caller, shows)
  const wan = query.first('wan') !== ''
  const segment = query.first('segment')
  if (wan && segment !== '' && segment !== '_all')
    throw new MusterError('HTTP_PARAMETER', 'Cannot provide a segment with wan=true', { status: 400 })
  if (segment !== '' && segment !== '_all')
    throw new MusterError('HTTP_PARAMETER', `segment "${segment}" not found: there are no network segments`, {
      status: 400,
    })
  const unheard = standing.unheard()
  const shown = wan
    ? sight.of(membership.wanMembers(), one => sight.sees('node', nodeOfWanMember(one.name))).map(memberView)
    : sight
        .of(membership.members(), ({ name }) => sight.sees('node', name))
        .map(member => ({ ...memberView(member), ...(unheard !== undefined && unheardView(member, unheard)) }))
  return json(shown, 200, sightHeaders({ leftOut: sight.leftOut, isEmpty: shown.length === 0 }, caller, shows))
}

/** Servers are called `node.datacenter` there. */
const nodeOfWanMember = (name: string): string => name.slice(0, name.lastIndexOf('.'))

async function ready({ agent, catalog, settings, standing }: Deps, { query }: ApiRequest): Promise<Answer> {
  const given = query.first('level')
  const level = given === '' ? 'writable' : given
  if (!isReadinessLevel(level)) {
    throw new MusterError('HTTP_PARAMETER', `level=${level} is not a readiness level`, {
      status: 400,
      hint: `levels are ${readinessLevels.join(', ')}`,
    })
  }
  const facts = { agent: agent.readiness(), alone: isAlone(settings()), loaded: catalog.loaded }
  // Level "started" needs no leader, so skip this check: on a client agent it calls a server.
  const answer = readyAt(level, {
    ...facts,
    standing: level === 'started' ? { writable: true } : await standing.standing(),
  })
  return answer.ready ? json({ Ready: true }) : json({ Ready: false, Reason: `${answer.reason}; ${answer.hint}` }, 503)
}
