import type {
  AutopilotConfigurationJson,
  AutopilotHealthJson,
  AutopilotStateJson,
} from '../../../model/api/operator.js'
import { defaultAutopilot } from '../../../model/catalog/autopilot.js'
import type { ServerHealth } from '../../../cluster/index.js'
import { formatDuration, milliseconds, parseDuration, type Duration } from '../../../lib/time/duration.js'
import { boolean, integer, string, type Decoder } from '../../../lib/json/decoders.js'
import { DecodeError } from '../../../lib/json/decode-error.js'
import type { RequestRequirement } from '../../access/requirements.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import { decodeBody, struct } from '../../request/decode.js'
import type { RouteDeps } from '../../deps.js'
import { freshness } from '../../parameters.js'
import { applyConsistency } from '../../reads/consistency.js'
import { invalidDuration } from '../../request/json-body.js'
import type { RequestQuery } from '../../request/query.js'
import type { ApiRequest, Route } from '../../route.js'
import { badParameter } from '../../request/bad-parameter.js'
import { operatorOf } from './raft.js'

const autopilotRead: RequestRequirement = {
  resource: 'operator',
  access: 'read',
  denial: { message: 'Permission denied: Missing operator:read permissions' },
}
const autopilotWrite: RequestRequirement = {
  resource: 'operator',
  access: 'write',
  denial: { message: 'Permission denied: Missing operator:write permissions' },
}

/** `/v1/operator/autopilot/*`: autopilot configuration and server health. */
export const operatorAutopilotRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/operator/autopilot/configuration',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the autopilot configuration',
      parameters: freshness,
      requires: autopilotRead,
      filtersBy: 'nothing',
      handler: request => configuration(deps, request),
    },
    PUT: {
      summary: 'Update the autopilot configuration',
      parameters: { cas: 'Update only if the `ModifyIndex` matches.' },
      body: 'The complete configuration, as returned by a read.',
      requires: autopilotWrite,
      filtersBy: 'nothing',
      handler: request => configure(deps, request),
    },
  },
  {
    path: '/v1/operator/autopilot/health',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the health of the servers',
      parameters: freshness,
      requires: autopilotRead,
      filtersBy: 'nothing',
      handler: request => health(deps, request),
    },
  },
  {
    path: '/v1/operator/autopilot/state',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the autopilot state',
      parameters: freshness,
      requires: autopilotRead,
      filtersBy: 'nothing',
      handler: request => state(deps, request),
    },
  },
]

async function configuration(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const options = await applyConsistency(deps, request)
  const { configuration: now, created, modified } = await operatorOf(deps.membership).autopilot(options)
  return json({
    CleanupDeadServers: now.cleanupDeadServers,
    LastContactThreshold: formatDuration(now.lastContactThreshold),
    MaxTrailingLogs: now.maxTrailingLogs,
    MinQuorum: now.minQuorum,
    ServerStabilizationTime: formatDuration(now.serverStabilizationTime),
    RedundancyZoneTag: now.redundancyZoneTag,
    DisableUpgradeMigration: now.disableUpgradeMigration,
    UpgradeVersionTag: now.upgradeVersionTag,
    CreateIndex: created,
    ModifyIndex: modified,
  } satisfies AutopilotConfigurationJson)
}

const duration: Decoder<Duration> = value => {
  const text = string(value)
  const read = parseDuration(text)
  if (read === undefined || read < 0) throw invalidDuration(text)
  return read
}

const natural: Decoder<number> = value => {
  const number = integer(value)
  if (number < 0) throw new DecodeError(` must be at least 0, found ${number}`)
  return number
}

const configurationBody = struct({
  CleanupDeadServers: boolean,
  LastContactThreshold: duration,
  MaxTrailingLogs: natural,
  MinQuorum: natural,
  ServerStabilizationTime: duration,
  RedundancyZoneTag: string,
  DisableUpgradeMigration: boolean,
  UpgradeVersionTag: string,
  // Clients send back what they read.
  CreateIndex: natural,
  ModifyIndex: natural,
})

async function configure({ membership }: RouteDeps, { body, query }: ApiRequest): Promise<ApiResponse> {
  const input = readConfiguration(body)
  const operator = operatorOf(membership)
  return json(
    await operator.setAutopilot(
      // Omitted fields are reset to their defaults rather than keeping their previous values.
      {
        cleanupDeadServers: input.CleanupDeadServers ?? defaultAutopilot.cleanupDeadServers,
        lastContactThreshold: input.LastContactThreshold ?? defaultAutopilot.lastContactThreshold,
        maxTrailingLogs: input.MaxTrailingLogs ?? defaultAutopilot.maxTrailingLogs,
        minQuorum: input.MinQuorum ?? defaultAutopilot.minQuorum,
        serverStabilizationTime: input.ServerStabilizationTime ?? defaultAutopilot.serverStabilizationTime,
        redundancyZoneTag: input.RedundancyZoneTag ?? defaultAutopilot.redundancyZoneTag,
        disableUpgradeMigration: input.DisableUpgradeMigration ?? defaultAutopilot.disableUpgradeMigration,
        upgradeVersionTag: input.UpgradeVersionTag ?? defaultAutopilot.upgradeVersionTag,
      },
      casOf(query),
    ),
  )
}

const readConfiguration = (body: Buffer) =>
  decodeBody(body, configurationBody, 'Bad request: Error parsing autopilot config: ')

function casOf(query: RequestQuery): number | undefined {
  if (!query.has('cas')) return undefined
  const text = query.first('cas')
  if (!/^\d{1,15}$/.test(text))
    throw badParameter(`Bad request: Error parsing cas value: ${JSON.stringify(text)} is not a whole number`)
  return Number(text)
}

/** A server with no contact yet must not show 0, since tools compare this value with the threshold. */
const lastContact = ({ lastContact: age }: ServerHealth): string =>
  age === undefined ? 'never' : formatDuration(milliseconds(age))

/** RFC 3339, which Go clients expect. */
const time = (at: number): string => new Date(at).toISOString()

async function health(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const options = await applyConsistency(deps, request)
  const { healthy, failureTolerance, servers } = await operatorOf(deps.membership).health(options)
  return json(
    {
      Healthy: healthy,
      FailureTolerance: failureTolerance,
      Servers: servers.map(server => ({
        ID: server.id,
        Name: server.name,
        Address: server.address,
        SerfStatus: server.status,
        Version: server.version,
        Leader: server.leader,
        LastContact: lastContact(server),
        LastTerm: server.lastTerm,
        LastIndex: server.lastIndex,
        Healthy: server.healthy,
        Voter: server.voter,
        StableSince: time(server.stableSince),
      })),
    } satisfies AutopilotHealthJson,
    healthy ? 200 : 429,
  )
}

async function state(deps: RouteDeps, request: ApiRequest): Promise<ApiResponse> {
  const options = await applyConsistency(deps, request)
  const { healthy, failureTolerance, servers } = await operatorOf(deps.membership).health(options)
  return json({
    Healthy: healthy,
    FailureTolerance: failureTolerance,
    OptimisticFailureTolerance: failureTolerance,
    Servers: Object.fromEntries(
      servers.map(server => [
        server.id,
        {
          ID: server.id,
          Name: server.name,
          Address: server.address,
          NodeStatus: server.status,
          Version: server.version,
          LastContact: lastContact(server),
          LastTerm: server.lastTerm,
          LastIndex: server.lastIndex,
          Healthy: server.healthy,
          StableSince: time(server.stableSince),
          ReadReplica: false,
          Status: server.leader ? 'leader' : server.voter ? 'voter' : 'non-voter',
          Meta: {},
          NodeType: server.voter ? 'voter' : 'non-voter',
        },
      ]),
    ),
    Leader: servers.find(({ leader }) => leader)?.id ?? '',
    Voters: servers.filter(({ voter }) => voter).map(({ id }) => id),
  } satisfies AutopilotStateJson)
}
