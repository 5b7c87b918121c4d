import {
  copiedKinds,
  isFounded,
  listCopied,
  nothingCopied,
  writeCopied,
  type CopiedKind,
  type CopyStateData,
} from '../../catalog/index.js'
import { MusterError } from '../../common/errors.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { json, type Answer } from '../answer/answer.js'
import type { Deps } from '../deps.js'
import { waiting } from '../parameters.js'
import { builtJson } from '../reads/reads.js'
import type { ApiRequest, Route } from '../route.js'
import { aclEndpoint } from './acl-endpoint.js'

/** Most objects whose content is asked for at a time. */
const maxAsked = 100

/**
 * `/v1/acl/replication`: how the copying from the primary datacenter goes; and `/v1/internal/acl/copies/*`, which other
 * datacenters copy from: a list of all objects of a kind with hashes, or with `?id=` what some of them say.
 */
export const aclReplicationRoutes = (deps: Deps): readonly Route[] => [
  {
    path: '/v1/acl/replication',
    reach: 'handed-on',
    GET: {
      summary: 'Show the ACL replication status',
      ...aclEndpoint(deps, 'nothing', () => json(replicationView(deps.settings(), deps.catalog.aclCopies))),
    },
  },
  ...copiedKinds.map((kind): Route => ({
    path: `/v1/internal/acl/copies/${kind}`,
    reach: 'handed-on',
    // Tokens are copied with their secrets, which takes more than to read them.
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

function copies({ catalog, clock, reads, settings }: Deps, kind: CopiedKind, request: ApiRequest): Promise<Answer> {
  if (isSecondary(settings()))
    throw refused(`ACLs are replicated from ${settings().primaryDatacenter}, not from ${settings().datacenter}`)
  if (!isFounded(catalog)) throw refused('there are no ACLs to replicate yet')
  const ids = [...new Set(request.query.all('id'))]
  if (ids.length > maxAsked)
    throw new MusterError('ACL_COPY', `${ids.length} objects were requested, but the limit is ${maxAsked}`, {
      status: 400,
    })
  return reads.unshared(request, catalog[kind].topics.all(), () =>
    builtJson(
      JSON.stringify(
        ids.length === 0 ? listCopied(catalog, kind, clock.now()) : writeCopied(catalog, kind, ids, clock.now()),
      ),
    ),
  )
}

const refused = (message: string): MusterError => new MusterError('ACL_COPY', message, { status: 503 })

/** A time in ms since 1970, 0 for never. */
const time = (at: number): string => (at === 0 ? '0001-01-01T00:00:00Z' : new Date(at).toISOString())

function replicationView(
  settings: Settings,
  copied: { get(source: string): CopyStateData | undefined },
): Readonly<Record<string, unknown>> {
  const isEnabled = isSecondary(settings)
  const source = isEnabled ? settings.primaryDatacenter : ''
  const { isRunning, copiedTo, lastSuccess, lastError, reason } = copied.get(source) ?? nothingCopied(source)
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
