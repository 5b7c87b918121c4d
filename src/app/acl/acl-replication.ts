import { replicatedKinds, type Catalog } from '../../catalog/index.js'
import { replicateFromPrimary, type PrimaryResponse } from '../../acl/replication/index.js'
import type { Wan } from '../../cluster/index.js'
import { tokenForHeader, tokenHeader } from '../../acl/model/token-header.js'
import type { Clock } from '../../lib/async/clock.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { untilClosed } from '../../lib/async/until-closed.js'
import { isSecondary, type Settings } from '../../config/index.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { AgentTokens } from './agent-tokens.js'

interface AclReplicationDeps {
  readonly settings: Settings
  readonly catalog: Catalog
  readonly wan: Pick<Wan, 'route'>
  readonly tokens: Pick<AgentTokens, 'replication' | 'onSet'>
  readonly clock: Clock
  readonly log: Logger
}

/**
 * Leader task that replicates ACLs from the primary datacenter. Restarts whenever an agent token changes, since a
 * rejected token may have been replaced.
 */
export const startAclReplication = (deps: AclReplicationDeps): { close(): void } =>
  untilClosed(async closed => {
    const { settings, tokens, log, clock } = deps
    if (!settings.acl.enabled || !isSecondary(settings)) return
    const repeats = new DeduplicatingLog(log, clock)
    while (!closed.aborted) {
      const over = new AbortController()
      const end = (): void => {
        over.abort()
      }
      const listening = tokens.onSet(end)
      closed.addEventListener('abort', end)
      await replicate(deps, repeats, over.signal)
      listening.close()
      closed.removeEventListener('abort', end)
    }
  })

function replicate(
  { settings, catalog, wan, tokens, clock, log }: AclReplicationDeps,
  repeats: DeduplicatingLog,
  closed: AbortSignal,
): Promise<void> {
  const { primaryDatacenter: source, acl } = settings
  const token = tokens.replication
  return replicateFromPrimary(
    {
      catalog,
      source,
      kinds: replicatedKinds.filter(kind => kind !== 'tokens' || acl.enableTokenReplication),
      ask: async (target, signal): Promise<PrimaryResponse | undefined> => {
        if (token === '') throw noToken(source)
        return wan.route(source)?.ask({ method: 'GET', target, headers: [tokenHeader, tokenForHeader(token)] }, signal)
      },
      clock,
      onCopied: (kind, { written, removed }) => {
        repeats.over()
        log.info(`replicated ${kind} from the primary datacenter`, { primary: source, written, removed })
      },
      onFault: (kind, error) => {
        const reason = errorMessage(error)
        repeats.tell('warn', 'failed to replicate ACLs from the primary datacenter; retrying', reason, {
          primary: source,
          what: kind,
          error: reason,
          ...(error instanceof MusterError && error.hint !== undefined && { hint: error.hint }),
        })
      },
    },
    closed,
  )
}

const noToken = (source: string): MusterError =>
  new MusterError('ACL_COPY_REFUSED', 'there is no replication token', {
    hint: `create a token with acl = "write" in ${source}, and set it here: muster acl set-agent-token replication`,
  })
