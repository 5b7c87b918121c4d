import { sameName } from '../../lib/text/same-name.js'
import { originText, type EntryOrigin } from '../../agent/index.js'
import {
  deregister,
  entryId,
  register,
  authorizeDeregister,
  authorizeRegister,
  guarded,
  nodesWritten,
  type CatalogCommand,
} from '../../catalog/index.js'
import { json, type ApiResponse } from '../response/api-response.js'
import type { HeaderList } from '../header-list.js'
import type { RouteDeps } from '../deps.js'
import { namedDatacenter, readDeregistration, readRegistration } from '../request/registration-body.js'
import { addressWarnings, warningHeader } from '../middleware/registration-warnings.js'
import type { ApiRequest, Route } from '../route.js'
import { findOverride, hasLiveAgent } from './catalog-overrides.js'

/** `/v1/catalog/register` and `deregister`. */
export const catalogWriteRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/catalog/register',
    accepts: 'forwarded',
    PUT: {
      summary: 'Register a node with services and checks',
      body: '`Node` and `Address`, optionally with `Service`, `Check` or `Checks`.',
      requires: { checkedByHandler: '`node:write` and `service:write` on what the registration would change' },
      filtersBy: 'nothing',
      handler: request => put(deps, request),
    },
    datacenterOf: namedDatacenter,
  },
  {
    path: '/v1/catalog/deregister',
    accepts: 'forwarded',
    PUT: {
      summary: 'Deregister a node or an entry on it',
      body: '`Node`, with `ServiceID` or `CheckID` to remove only that entry.',
      requires: { checkedByHandler: '`node:write`, or `service:write` on the service of the entry' },
      filtersBy: 'nothing',
      handler: request => remove(deps, request),
    },
    datacenterOf: namedDatacenter,
  },
]

async function put(deps: RouteDeps, apiRequest: ApiRequest): Promise<ApiResponse> {
  const { catalog, settings, agent, clock } = deps
  const { body, caller } = apiRequest
  const request = readRegistration(body)
  const since = clock.now()
  const command = register({
    ...request,
    ...(request.checks !== undefined && { checks: request.checks.map(check => ({ ...check, since })) }),
  })
  const authorized = guarded(caller, command, state => {
    authorizeRegister(caller, state, request)
  })
  await executeUnlessOverride(deps, apiRequest, nodesWritten(catalog, request), authorized)
  const { service } = request
  const addresses = addressWarnings([request.address ?? '', service?.address ?? ''])
  if (!sameName(request.node, settings().nodeName))
    return json(true, 200, warningHeader([...otherOwnerWarning(catalog, request.node), ...addresses]))
  const id = entryId(service ?? {})
  const known = id === '' ? undefined : agent.services().get(id)
  return json(
    true,
    200,
    warningHeader([
      service === undefined
        ? `agent ${settings().nodeName} owns this node and overwrites it with its local state on the next sync`
        : known === undefined
          ? `agent ${settings().nodeName} owns this node and does not know service "${id}", so it removes it on the next sync; register it at /v1/agent/service/register`
          : `agent ${settings().nodeName} owns service "${id}" (${origin(known.origin)}) and restores it on the next sync`,
      ...addresses,
    ]),
  )
}

async function remove(deps: RouteDeps, apiRequest: ApiRequest): Promise<ApiResponse> {
  const { body, caller, cause } = apiRequest
  const { catalog, settings, agent } = deps
  const { node, serviceId, checkId } = readDeregistration(body)
  const command = guarded(caller, deregister({ node, serviceId, checkId }), state => {
    authorizeDeregister(caller, state, { node, serviceId, checkId })
  })
  if (!sameName(node, settings().nodeName)) {
    const known = warningHeader(otherOwnerWarning(catalog, node))
    await executeUnlessOverride(deps, apiRequest, [node], command)
    return json(true, 200, known)
  }
  const entry = serviceId !== '' ? agent.services().get(serviceId) : agent.checks().get(checkId)
  // This agent owns the entry. Deregister it here, since the next sync would undo a removal from the catalog alone.
  if (entry?.origin.source.isDeclarative === false) {
    if (!caller.unrestricted) authorizeDeregister(caller, catalog, { node, serviceId, checkId })
    await (serviceId !== '' ? agent.deregisterService(serviceId, cause()) : agent.deregisterCheck(checkId, cause()))
  } else await executeUnlessOverride(deps, apiRequest, [node], command)
  return json(true, 200, removalWarning(settings().nodeName, serviceId, checkId, entry?.origin))
}

/** @throws MusterError AGENT_DECLARED if the command would override the files of the agent of one of these nodes */
async function executeUnlessOverride(
  deps: RouteDeps,
  { caller, cause }: ApiRequest,
  nodes: readonly string[],
  command: CatalogCommand<unknown>,
): Promise<void> {
  const override = await findOverride(deps, caller, nodes, () => {
    const plan = command(deps.catalog)
    return 'rejection' in plan ? [] : [plan.then]
  })
  if (override !== undefined) throw override.error
  await deps.catalog.execute(command, cause)
}

function removalWarning(owner: string, serviceId: string, checkId: string, from: EntryOrigin | undefined): HeaderList {
  const label = serviceId !== '' ? `service "${serviceId}"` : checkId !== '' ? `check "${checkId}"` : 'this node'
  if (serviceId === '' && checkId === '')
    return warningHeader([
      `agent ${owner} runs on this node and registers it again on the next sync; to remove it, use /v1/agent/leave`,
    ])
  if (from === undefined) return []
  return warningHeader([
    !from.source.isDeclarative
      ? `agent ${owner} owned ${label} (registered over its API); it was removed there too`
      : `agent ${owner} owns ${label} (${origin(from)}) and restores it on the next sync; remove the declaration instead`,
  ])
}

/** Writes to the node of another live agent are undone by its next sync, since that agent owns the node's entries. */
const otherOwnerWarning = (catalog: RouteDeps['catalog'], node: string): readonly string[] =>
  hasLiveAgent(catalog, node)
    ? [
        `agent ${node} is alive and owns this node: its next sync restores its own entries and removes all others; use its own API, /v1/agent/service`,
      ]
    : []

const origin = (from: EntryOrigin): string =>
  !from.source.isDeclarative ? 'registered over its API' : `declared by ${originText(from)}`
