import { runInSlices } from '../../../lib/async/in-slices.js'
import { MusterError } from '../../../lib/errors.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import { sameName } from '../../../lib/text/same-name.js'
import { string } from '../../../lib/json/decoders.js'
import { decodeBody, struct } from '../../request/decode.js'
import { empty, json, text, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { aclDisabled } from '../../access/acl-disabled.js'
import { maskExpanded, reloadDiagnosticLine, type AgentToken, type Diagnostic } from '../../../config/index.js'
import type { ApiRequest, Route } from '../../route.js'
import { automaticReloadJson, planJson, reloadJson } from '../../serializers/reload-json.js'
import { revealTo, templatePreviewJson } from '../../serializers/template-json.js'
import { agentRead, agentWrite } from '../../access/agent-requirements.js'
import { ConfigFilter } from '../../access/config-filter.js'
import { warningHeader } from '../../middleware/registration-warnings.js'
import { required } from '../../reads/selection.js'

/** Agent token names, including those of older Consul versions. */
const agentTokens: Readonly<Record<string, AgentToken>> = {
  default: 'default',
  acl_token: 'default',
  agent: 'agent',
  acl_agent_token: 'agent',
  agent_recovery: 'agentRecovery',
  agent_master: 'agentRecovery',
  acl_agent_master_token: 'agentRecovery',
  replication: 'replication',
  acl_replication_token: 'replication',
  config_file_service_registration: 'configFileServiceRegistration',
  dns: 'dns',
}

const tokenBody = struct({ Token: string })

/** Commands to the agent (join, leave, stop, reload), and the state of its configuration files. */
export const agentControlRoutes = (deps: RouteDeps): readonly Route[] => [
  ...membershipRoutes(deps),
  stopRoute(deps),
  ...settingsRoutes(deps),
]

const stopRoute = (deps: RouteDeps): Route => ({
  path: '/v1/agent/stop',
  accepts: 'local',
  whileNotReady: true,
  PUT: {
    summary: 'Stop the agent',
    details:
      'Does what SIGTERM does: the agent leaves first if `leave_on_terminate` is true. Responds when the agent closes its ports; it exits with code 0. The status is 500 if it stops although it could not announce the restart, or as a server could not leave, and 409 if it is already stopping. An entry of `http_config.block_endpoints` that blocks `/v1/agent/leave` blocks this endpoint too.',
    parameters: {
      restart:
        'Do what SIGUSR2 does: keep the node in the catalog for `restart_grace`, and exit with code 1, so that the service manager starts the agent again.',
    },
    requires: agentWrite(deps),
    filtersBy: 'nothing',
    handler: async ({ query }) => {
      const failure = await deps.stopAgent(query.has('restart') && query.first('restart') !== 'false')
      await deps.portsClosed
      if (failure === undefined) return empty()
      throw new MusterError('AGENT_STOPPING', `the agent has stopped, but could not notify the cluster: ${failure}`, {
        hint: 'its node fails unless it starts again; "muster force-leave" removes it',
      })
    },
  },
})

const membershipRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/join/*',
    accepts: 'local',
    PUT: {
      summary: 'Join other agents',
      parameters: { wan: 'Join servers of another datacenter, unless the value is empty, `0` or `false`.' },
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: request => join(deps, request),
    },
  },
  {
    path: '/v1/agent/leave',
    accepts: 'local',
    whileNotReady: true,
    PUT: {
      summary: 'Leave the cluster and stop',
      details: 'Responds after `performance.leave_drain_time`, when the agent closes its ports and exits.',
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: async () => {
        await deps.agent.leave()
        await deps.portsClosed
        return empty()
      },
    },
  },
  {
    path: '/v1/agent/force-leave/*',
    allowsUnprintable: true,
    accepts: 'local',
    PUT: {
      summary: 'Force a failed member to leave',
      parameters: {
        prune: 'Also remove the member from the list, instead of showing it as `left`.',
        wan: 'Look only among the WAN members, which are named `node.datacenter`.',
      },
      requires: { resource: 'operator', access: 'write' },
      filtersBy: 'nothing',
      handler: request => forceLeave(deps, request),
    },
  },
]

const settingsRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/reload',
    accepts: 'local',
    PUT: {
      summary: 'Reload the configuration',
      details:
        'Waits for the result. An invalid file keeps its last valid version and the rest is applied; a 500 response lists the errors and their positions.',
      parameters: {
        format:
          '`json` returns the changes and diagnostics as JSON. `AlreadyApplied` lists the automatic reloads of the last minute, each with `At`, `Changes` and `Settings`.',
      },
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: request => reload(deps, request),
    },
  },
  {
    path: '/v1/agent/plan',
    accepts: 'local',
    GET: {
      summary: 'Show what a reload would change',
      details:
        '`ExpandsEnv` is true if the agent runs with `-config-expand-env`. `Templates` lists the new and changed templates, each with the `Diff` of its file. `HasHiddenChanges` is true if there are changes that the token may not read.',
      requires: agentRead(deps),
      filtersBy: 'nothing',
      handler: request => plan(deps, request),
    },
  },
  {
    path: '/v1/agent/token/*',
    accepts: 'local',
    whileNotReady: true,
    PUT: {
      summary: 'Set an agent token',
      parameters: { keep: 'Persist the token across restarts.' },
      body: '`Token`: its secret.',
      requires: agentWrite(deps),
      filtersBy: 'nothing',
      handler: request => token(deps, request),
    },
  },
]

async function join({ membership }: RouteDeps, { rest, query }: ApiRequest): Promise<ApiResponse> {
  const wan = query.first('wan')
  await membership.join([required(rest, 'Missing address to join')], parseBool(wan) ?? wan !== '')
  return empty()
}

async function forceLeave({ membership }: RouteDeps, { rest, query, caller, cause }: ApiRequest): Promise<ApiResponse> {
  const name = required(rest, 'Missing node name')
  if (query.has('wan') && !membership.wanMembers().some(member => sameName(member.name, name))) {
    throw new MusterError('CLUSTER_UNKNOWN_MEMBER', `agent: No node found with name '${name}'`, {
      hint: 'send the request to a server; `muster members -wan` lists the names of the WAN members',
    })
  }
  await membership.forceLeave(name, query.has('prune'), caller.secret, cause())
  return empty()
}

async function plan(
  { agent, templates, declarations, catalog }: RouteDeps,
  { caller }: ApiRequest,
): Promise<ApiResponse> {
  const planned = await agent.plan()
  const { secrets } = agent.expansion
  const { previews = [], diagnostics = [] } = (await templates?.plan(planned.declared.templates)) ?? {}
  // A template whose source was edited changes although its declaration does not.
  const listed = new Set(planned.changes.filter(({ kind }) => kind === 'template').map(({ id }) => id))
  const edited = previews.flatMap(({ destination: id }) => {
    const declared = planned.declared.templates.get(id)
    return declared === undefined || listed.has(id) ? [] : ({ kind: 'template', op: 'change', id, declared } as const)
  })
  const inCatalog = catalog.loaded
    ? await declarations?.plan({ declared: planned.declared, settings: planned.nextSettings }, caller)
    : undefined
  const changes = [...planned.changes.filter(({ kind }) => kind !== 'key' || inCatalog === undefined), ...edited]
  const report = new ConfigFilter(caller, agent).plan({
    ...planned,
    changes,
    diagnostics: [
      ...planned.diagnostics,
      ...maskExpanded([...diagnostics, ...(inCatalog?.diagnostics ?? [])], secrets),
    ],
  })
  const reveal = revealTo(caller)
  return json({
    ...(await runInSlices(planJson(report, agent.expansion, inCatalog?.changes))),
    ...(report.changes.length < changes.length && { HasHiddenChanges: true }),
    Templates: secrets.maskAll(previews.map(one => templatePreviewJson(one, reveal))),
  })
}

const unsyncedWarning: Diagnostic = {
  severity: 'warning',
  code: 'sync-pending',
  message: "changes to this agent's services or checks have not reached the catalog, so other machines do not see them",
  hint: 'the agent keeps trying; "muster doctor" shows whether it can reach a server',
}

/**
 * Responds with 200 if everything was applied. Otherwise responds with 500 and one diagnostic per line; the rest may
 * still have been applied.
 */
async function reload({ agent, declarations }: RouteDeps, { query, caller }: ApiRequest): Promise<ApiResponse> {
  const unfiltered = await agent.reload('api')
  const filter = new ConfigFilter(caller, agent)
  const loaded = filter.reload(unfiltered)
  const unwritten = maskExpanded((await declarations?.settle(caller)) ?? [], agent.expansion.secrets)
  // An empty file is only a warning, but the reload has not applied it if something still runs because of it.
  const isHeldBack =
    unfiltered.files.some(({ state }) => state === 'last-good')
    || unfiltered.diagnostics.some(({ code }) => code === 'removal-held')
  const isIncomplete =
    loaded.outcome === 'applied' && (isHeldBack || unwritten.some(({ severity }) => severity === 'error'))
  const report = {
    ...loaded,
    diagnostics: [...loaded.diagnostics, ...unwritten, ...(unfiltered.isUnsynced ? [unsyncedWarning] : [])],
    ...(isIncomplete && { outcome: 'partly' as const }),
  }
  const status = report.outcome === 'applied' ? 200 : 500
  if (query.first('format') !== 'json')
    return status === 200
      ? empty(200, warningHeader(unfiltered.isUnsynced ? [unsyncedWarning.message] : []))
      : text(report.diagnostics.map(one => `${reloadDiagnosticLine(one)}\n`).join(''), 500)
  const { automaticReloads, expansion } = agent
  const AlreadyApplied = []
  for (const automatic of automaticReloads) {
    const changes = filter.changes(automatic.changes)
    if (changes.length + automatic.settings.length > 0)
      AlreadyApplied.push(await runInSlices(automaticReloadJson({ ...automatic, changes }, expansion.secrets)))
  }
  const hasHidden = [unfiltered, ...automaticReloads].some(
    ({ changes }) => filter.changes(changes).length < changes.length,
  )
  return json(
    {
      ...(await runInSlices(reloadJson(report, expansion))),
      AlreadyApplied,
      ...(hasHidden && { HasHiddenChanges: true }),
    },
    status,
  )
}

/** `?keep`, a muster extension, persists the token unless the settings forbid it. */
async function token({ callers }: RouteDeps, { rest: tokenName, query, body }: ApiRequest): Promise<ApiResponse> {
  const kind = Object.hasOwn(agentTokens, tokenName) ? agentTokens[tokenName] : undefined
  if (kind === undefined) return text(`Token "${tokenName}" is unknown`, 404)
  if (!callers.enforced) throw aclDisabled()
  const { Token = '' } = decodeBody(body, tokenBody)
  const persist = query.has('keep')
  const persisted = await callers.setAgentToken(kind, Token, persist)
  return persist && !persisted ? empty(200, ['X-Muster-Warning', notPersistedWarning]) : empty()
}

const notPersistedWarning =
  'the token will not survive a restart: this agent has no data_dir, or "acl": {"enable_token_persistence": false}'
