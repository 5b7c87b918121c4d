import {
  replicatedKinds,
  initialReplicationState,
  type ReplicatedKind,
  type ReplicationStateData,
} from '../../../catalog/index.js'
import { hasBuiltinAcls, listReplicated, encodeReplicated } from '../../../acl/replication/index.js'
import { MusterError } from '../../../lib/errors.js'
import { isSecondary, type Settings } from '../../../config/index.js'
import { json, type ApiResponse } from '../../response/api-response.js'
import type { RouteDeps } from '../../deps.js'
import { waiting } from '../../parameters.js'
import { builtJson } from '../../reads/reads.js'
import type { ApiRequest, Route } from '../../route.js'
import { aclEndpoint } from './endpoint.js'
import { time } from '../../serializers/acl-json.js'

/** Maximum objects fetched in full per request. */
const maxIds = 100

/**
 * `/v1/acl/replication`: the status of replication from the primary datacenter. `/v1/internal/acl/copies/*`: the source
 * that other datacenters replicate from; lists all objects of a kind with hashes, or returns those named by `?id=` in
 * full.
 */
export const aclReplicationRoutes = (deps: RouteDeps): readonly Route[] => [
  {
    path: '/v1/acl/replication',
    accepts: 'forwarded',
    GET: {
      summary: 'Show the ACL replication status',
      ...aclEndpoint(deps, 'nothing', () => json(replicationJson(deps.settings(), deps.catalog.aclReplication))),
    },
  },
  ...replicatedKinds.map((kind): Route => ({
    path: `/v1/internal/acl/copies/${kind}`,
    accepts: 'forwarded',
    // Tokens are replicated with their secrets, which requires acl:write.
    GET: {
      summary: `Replicate ${kind} to another datacenter`,
      parameters: {
        ...waiting,
        id: 'Return the object with this ID in full instead of listing all. May be repeated.',
      },
      ...aclEndpoint(deps, kind === 'tokens' ? 'acl:write' : 'acl:read', ({ request }) => copies(deps, kind, request)),
    },
  })),
]

function copies(
  { catalog, clock, reads, settings }: RouteDeps,
  kind: ReplicatedKind,
  request: ApiRequest,
): Promise<ApiResponse> {
  if (isSecondary(settings()))
    throw unavailable(`ACLs are replicated from ${settings().primaryDatacenter}, not from ${settings().datacenter}`)
  if (!hasBuiltinAcls(catalog)) throw unavailable('there are no ACLs to replicate yet')
  const ids = [...new Set(request.query.all('id'))]
  if (ids.length > maxIds)
    throw new MusterError('ACL_COPY', `${ids.length} objects were requested, but the limit is ${maxIds}`, {
      status: 400,
    })
  return reads.respondUncached(request, catalog[kind].topics.all(), () =>
    builtJson(
      JSON.stringify(
        ids.length === 0
          ? listReplicated(catalog, kind, clock.now())
          : encodeReplicated(catalog, kind, ids, clock.now()),
      ),
    ),
  )
}

const unavailable = (message: string): MusterError => new MusterError('ACL_COPY', message, { status: 503 })

function replicationJson(
  settings: Settings,
  copied: { get(source: string): ReplicationStateData | undefined },
): Readonly<Record<string, unknown>> {
  const isEnabled = isSecondary(settings)
  const source = isEnabled ? settings.primaryDatacenter : ''
  const { isRunning, copiedTo, lastSuccess, lastError, reason } = copied.get(source) ?? initialReplicationState(source)
  return {
    Enabled: isEnabled,
    Running: isRunning,
    SourceDatacenter: source,
    ReplicationType: isEnabled ? (settings.acl.enableTokenReplication ? 'tokens' : 'policies') : '',
    ReplicatedIndex: copiedTo.policies,
    ReplicatedRoleIndex: copiedTo.roles,
    ReplicatedTokenIndex: copiedTo.tokens,
    LastSuccess: time(lastSuccess),
    LastError: time(lastError),
    LastErrorMessage: reason,
  }
}
