import type { AgentServiceJson } from '../../../model/api/agent.js'
import { checkPermission, type AclFilter } from '../../../policy/index.js'
import {
  originText,
  requireAliasTargetRead,
  requireCheckOwnerWrite,
  requireCheckWrite,
  requireServiceRegistration,
  requireServiceWriteById,
  type AliasTargets,
  type LocalService,
  type ServiceRegistration,
} from '../../../agent/index.js'
import type { Caller } from '../../../model/acl/access.js'
import { checkFromApi, serviceFromApi } from '../../../config/index.js'
import type { CountedReads } from '../../../lib/data/counted-map.js'
import { MusterError } from '../../../lib/errors.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import { secretOf } from '../../access/caller.js'
import type { RequestRequirements } from '../../access/requirements.js'
import { empty, headerText, json, text, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { filter } from '../../parameters.js'
import { itemFilter, buildFiltered, type ItemFilter } from '../../reads/item-filter.js'
import { parseJson } from '../../request/json-body.js'
import { checkFromRead, serviceFromRead } from '../../request/round-trip.js'
import { rejectUnknownEntry } from '../../response/rejections.js'
import type { IndexedSource } from '../../response/prepared-body.js'
import { readWait } from '../../reads/read-options.js'
import { checkWarnings, serviceWarnings, warningHeader } from '../../middleware/registration-warnings.js'
import { builtJson, type HttpReads } from '../../reads/reads.js'
import type { ApiRequest, Route } from '../../route.js'
import { agentCheckJson, agentServiceJson } from '../../serializers/agent-json.js'
import { entryId } from '../../request/entry-id.js'
import { badParameter } from '../../request/bad-parameter.js'
import { checkWriteRequirement } from './check-reports.js'

const serviceWriteRequirement: RequestRequirements = { checkedByHandler: '`service:write` on the name of the service' }
const serviceRegisterRequirement: RequestRequirements = {
  checkedByHandler:
    '`service:write` on the service and on any service with the same ID that it replaces; `service:read` or `node:read` on the targets of its alias checks',
}
const checkRegisterRequirement: RequestRequirements = {
  checkedByHandler:
    '`service:write` on the service of the check, or `node:write`; `service:read` or `node:read` on the target of an alias check',
}

const maintenanceParameters = {
  enable: '`true` enables maintenance mode, `false` disables it. Required.',
  reason: 'Shown as the output of the maintenance check.',
}

/** The agent's own services and checks: lists, registration, maintenance. */
export const agentServicesRoutes = (deps: RouteDeps): readonly Route[] => [
  ...serviceReadRoutes(deps),
  ...serviceWriteRoutes(deps),
  ...checkRoutes(deps),
]

const serviceReadRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/services',
    accepts: 'local',
    GET: {
      summary: 'List the services of this agent',
      parameters: filter,
      requires: 'nothing',
      filtersBy: ['service'],
      handler: request => services(deps, request),
    },
  },
  {
    path: '/v1/agent/service/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    GET: {
      summary: 'Show a service of this agent',
      parameters: {
        hash: 'Block until the `X-Consul-ContentHash` of the service differs from this.',
        wait: 'Maximum time to block.',
      },
      requires: { checkedByHandler: '`service:read` on the name of the service' },
      filtersBy: 'nothing',
      handler: request => service(deps, request),
    },
  },
]

const serviceWriteRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/service/register',
    accepts: 'local',
    PUT: {
      summary: 'Register a service',
      parameters: { 'replace-existing-checks': 'Remove existing checks of the service that are not in the body.' },
      body: 'The service definition, with the same keys as in configuration files but in CamelCase, or a service as a read returned it. An entry of `TagsFromChecks` that was read retains its definition.',
      requires: serviceRegisterRequirement,
      filtersBy: 'nothing',
      handler: request => register(deps, request),
    },
  },
  {
    path: '/v1/agent/service/deregister/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    PUT: {
      summary: 'Deregister a service',
      parameters: {
        'retain-maintenance':
          'Retain maintenance mode for an hour, in case the Node.js client registers the service again. The response then has `X-Muster-Retains-Maintenance: true`.',
      },
      requires: serviceWriteRequirement,
      filtersBy: 'nothing',
      handler: request => deregister(deps, request),
    },
  },
  {
    path: '/v1/agent/service/maintenance/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    PUT: {
      summary: 'Set maintenance mode for a service',
      parameters: maintenanceParameters,
      requires: serviceWriteRequirement,
      filtersBy: 'nothing',
      handler: request => setMaintenance(deps, request, serviceId(deps, request)),
    },
  },
]

const checkRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/agent/checks',
    accepts: 'local',
    GET: {
      summary: 'List the checks of this agent',
      parameters: filter,
      requires: 'nothing',
      filtersBy: ['node', 'service'],
      handler: request => checks(deps, request),
    },
  },
  {
    path: '/v1/agent/check/register',
    accepts: 'local',
    PUT: {
      summary: 'Register a check',
      body: 'The check definition, with the same keys as in configuration files but in CamelCase, or a check as a read returned it, which retains its definition unless you add one.',
      requires: checkRegisterRequirement,
      filtersBy: 'nothing',
      handler: request => registerCheck(deps, request),
    },
  },
  {
    path: '/v1/agent/check/deregister/*',
    allowsUnprintable: true,
    accepts: 'own-node',
    PUT: {
      summary: 'Deregister a check',
      requires: checkWriteRequirement,
      filtersBy: 'nothing',
      handler: request => deregisterCheck(deps, request),
    },
  },
  {
    path: '/v1/agent/maintenance',
    accepts: 'local',
    PUT: {
      summary: 'Set maintenance mode for the node',
      parameters: maintenanceParameters,
      requires: { resource: 'node', access: 'write', name: () => deps.settings().nodeName },
      filtersBy: 'nothing',
      handler: request => setMaintenance(deps, request, undefined),
    },
  },
]

function services({ agent, reads, settings, filterWork }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { datacenter } = settings()
  return listEntries(reads, request, {
    entries: agent.services(),
    filter: itemFilter(request.query, 'agentService', filterWork),
    view: one => agentServiceJson(one, datacenter),
    isVisible: (one, aclFilter) => aclFilter.canRead('service', one.definition.name),
  })
}

function checks({ agent, reads, settings, filterWork }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { nodeName } = settings()
  const ofService = (id: string): string => agent.services().get(id)?.definition.name ?? ''
  return listEntries(reads, request, {
    entries: agent.checks(),
    filter: itemFilter(request.query, 'check', filterWork),
    view: one => ({
      ...agentCheckJson(one, nodeName, agent.expansion.secrets),
      ...(agent.health.isWithheld(one.id) && { Withheld: true }),
    }),
    isVisible: ({ serviceId: id }, aclFilter) =>
      id === '' ? aclFilter.canRead('node', nodeName) : aclFilter.canRead('service', ofService(id)),
  })
}

/** Responds with the visible entries as an object keyed by ID. */
function listEntries<Entry>(
  reads: HttpReads,
  request: ApiRequest,
  {
    entries,
    filter,
    view,
    isVisible,
  }: {
    readonly entries: CountedReads<string, Entry>
    readonly filter: ItemFilter | undefined
    readonly view: (entry: Entry) => object
    readonly isVisible: (entry: Entry, aclFilter: AclFilter) => boolean
  },
): Promise<ApiResponse> {
  const source: IndexedSource = {
    get index() {
      return entries.changes
    },
  }
  return reads.respondLocal(request, source, ['filter'], (isClientWaiting, aclFilter) =>
    buildFiltered(
      filter,
      aclFilter
        .of([...entries], ([, one]) => isVisible(one, aclFilter))
        .map(([id, one]) => ({ id, entryJson: view(one) })),
      ({ entryJson }) => entryJson,
      isClientWaiting,
      chosen => builtJson(JSON.stringify(Object.fromEntries(chosen.map(({ id, entryJson }) => [id, entryJson])))),
    ),
  )
}

const requireServiceRead = (caller: Caller, { definition }: LocalService, id: string): void => {
  checkPermission(caller, 'service', 'read', { found: definition.name, by: id })
}

async function service(
  { agent, settings, callers, revocations }: RouteDeps,
  request: ApiRequest,
): Promise<ApiResponse> {
  const { rest, query } = request
  const id = entryId(rest, agent.services())
  const hash = query.first('hash')
  const wait = readWait(query.first('wait'), settings())
  const requested = agent.services().get(id)
  if (requested !== undefined) requireServiceRead(request.caller, requested, id)
  let { caller } = request
  if (hash !== '' && requested?.contentHash === hash) {
    await revocations.during(
      request,
      ended => agent.waitForService(id, hash, wait, ended),
      now => {
        requireServiceRead(now, requested, id)
      },
    )
    caller = await request.reauthorize()
  }
  const found = agent.services().get(id)
  if (found === undefined) return text(`unknown service ID: ${id}`, 404)
  requireServiceRead(caller, found, id)
  const entryJson: AgentServiceJson = {
    ...agentServiceJson(found, settings().datacenter),
    ...(!found.origin.source.isDeclarative && (await registrant(callers, found))),
    ContentHash: found.contentHash,
  }
  return json(entryJson, 200, ['X-Consul-Contenthash', headerText(found.contentHash)])
}

/** Returns the accessor of the token that registered a service; empty if there was none or it was deleted. */
async function registrant(
  callers: RouteDeps['callers'],
  { definition: { token: secret } }: LocalService,
): Promise<{ readonly OriginAccessor?: string }> {
  if (secret === '' || !callers.enforced) return {}
  try {
    const { token } = await callers.ofStoredToken(secret)
    return token === undefined ? {} : { OriginAccessor: token.accessor }
  } catch (error) {
    if (error instanceof MusterError) return {}
    throw error
  }
}

/** Not async: the suspended function would retain all its variables until the registration is on disk. */
function register(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { agent } = deps
  const registration = readRegistration(deps, request)
  return agent
    .registerService(registration, request.cause())
    .then(() => empty(200, warningHeader(serviceWarnings(registration.definition, agent.checks()))))
}

const aliasTargets = ({ agent, catalog, forwarding, settings }: RouteDeps): AliasTargets => ({
  agent,
  catalog: forwarding.servers ? undefined : catalog,
  nodeName: settings().nodeName,
})

/** Parses and authorizes a service registration. */
function readRegistration(deps: RouteDeps, request: ApiRequest): ServiceRegistration {
  const { agent, settings, callers } = deps
  const { body, query, caller } = request
  const existing = (id: string) => {
    if (agent.services().has(id)) requireServiceWriteById(caller, agent, id)
    return agent.services().get(id)?.definition
  }
  const input = serviceFromRead(parseJson(body), existing, agent.expansion.secrets)
  let definition = serviceFromApi(input, settings(), secretOf(query, request.header))
  // The servers do not know the local credential. Its holder could declare the service in a file instead.
  if (caller.local !== undefined && caller.local.tokenless?.allows('service', 'write', definition.name) !== true)
    definition = serviceFromApi(input, settings(), callers.configFileToken)
  requireServiceRegistration(caller, definition, aliasTargets(deps))
  const replaceExistingChecks =
    query.has('replace-existing-checks')
    && query.flag('replace-existing-checks', 'Invalid value for replace-existing-checks')
  return { definition, replaceExistingChecks }
}

async function deregister({ agent }: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { rest, query, caller, consul, cause } = request
  const id = entryId(rest, agent.services())
  if (id === '') throw new MusterError('HTTP_MISSING', 'ServiceID missing', { status: 500 })
  rejectUnknownEntry(consul, 'service', id, agent.services())
  const found = agent.services().get(id)
  requireServiceWriteById(caller, agent, id)
  const retainsMaintenance =
    query.has('retain-maintenance') && query.flag('retain-maintenance', 'Invalid value for retain-maintenance')
  await agent.deregisterService(id, cause(), { retainsMaintenance })
  const headers = retainsMaintenance ? ['X-Muster-Retains-Maintenance', 'true'] : []
  if (found?.origin.source.isDeclarative !== true) return empty(200, headers)
  const warning = `service "${id}" is declared by ${originText(found.origin)} and comes back with the next reload unless you remove the declaration`
  return empty(200, [...headers, ...warningHeader([warning])])
}

async function registerCheck(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const { agent, settings } = deps
  const { body, query, caller, header } = request
  const { nodeName } = settings()
  const existing = (id: string) => {
    if (agent.checks().has(id)) requireCheckWrite(caller, agent, nodeName, id)
    return agent.checks().get(id)?.definition
  }
  const input = checkFromRead(parseJson(body), existing, agent.expansion.secrets)
  const definition = checkFromApi(input, settings(), secretOf(query, header))
  if (definition.serviceId !== '')
    rejectUnknownEntry(request.consul, 'service of a check', definition.serviceId, agent.services())
  requireCheckOwnerWrite(caller, agent, nodeName, definition.serviceId)
  if (agent.checks().has(definition.id)) requireCheckWrite(caller, agent, nodeName, definition.id)
  requireAliasTargetRead(caller, definition, aliasTargets(deps))
  await agent.registerCheck(definition, request.cause())
  return empty(200, warningHeader(checkWarnings(definition, agent.checks())))
}

async function deregisterCheck(
  { agent, settings }: RouteDeps,
  { rest, caller, consul, cause }: ApiRequest,
): Promise<ApiResponse> {
  const id = entryId(rest, agent.checks())
  if (id === '') throw new MusterError('HTTP_MISSING', 'CheckID missing', { status: 500 })
  rejectUnknownEntry(consul, 'check', id, agent.checks())
  requireCheckWrite(caller, agent, settings().nodeName, id)
  await agent.deregisterCheck(id, cause())
  return empty()
}

function serviceId({ agent }: RouteDeps, { rest }: ApiRequest): string {
  if (rest === '') throw new MusterError('HTTP_MISSING', 'Missing service ID', { status: 400 })
  return entryId(rest, agent.services())
}

async function setMaintenance(
  { agent }: RouteDeps,
  { query, caller, consul, cause }: ApiRequest,
  id: string | undefined,
): Promise<ApiResponse> {
  if (id !== undefined && !caller.unrestricted) {
    rejectUnknownEntry(consul, 'service', id, agent.services())
    requireServiceWriteById(caller, agent, id)
  }
  const word = query.first('enable')
  if (!query.has('enable')) throw new MusterError('HTTP_MISSING', 'Missing value for enable', { status: 400 })
  const enable = parseBool(word)
  if (enable === undefined) throw badParameter(`Invalid value for enable: "${word}"`)
  if (await agent.setMaintenance(id, enable, query.first('reason'), cause())) return empty()
  rejectUnknownEntry(consul, 'service', id ?? '', agent.services())
  return text(`No service registered with ID "${id ?? ''}"`, 404)
}
