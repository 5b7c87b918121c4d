import { replicatedKinds, type Catalog } from '../../catalog/index.js'
import { replicateFromPrimary, type PrimaryResponse } from '../../acl/replication/index.js'
import type { Wan } from '../../cluster/index.js'
import { tokenForHeader, tokenHeader } from '../../model/acl/token-header.js'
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
    const dedupLog = new DeduplicatingLog(log, clock)
    while (!closed.aborted) {
      const attempt = new AbortController()
      const abortAttempt = (): void => {
        attempt.abort()
      }
      const subscription = tokens.onSet(abortAttempt)
      closed.addEventListener('abort', abortAttempt)
      await replicate(deps, dedupLog, attempt.signal)
      subscription.close()
      closed.removeEventListener('abort', abortAttempt)
    }
  })

function replicate(
  { settings, catalog, wan, tokens, clock, log }: AclReplicationDeps,
  dedupLog: DeduplicatingLog,
  closed: AbortSignal,
): Promise<void> {
  const { primaryDatacenter: source, acl } = settings
  const token = tokens.replication
  return replicateFromPrimary(
    {
      catalog,
      source,
      kinds: replicatedKinds.filter(kind => kind !== 'tokens' || acl.enableTokenReplication),
      request: async (target, signal): Promise<PrimaryResponse | undefined> => {
        if (token === '') throw missingTokenError(source)
        return wan
          .route(source)
          ?.request({ method: 'GET', target, headers: [tokenHeader, tokenForHeader(token)] }, signal)
      },
      clock,
      onReplicated: (kind, { written, removed }) => {
        dedupLog.reset()
        log.info(`replicated ${kind} from the primary datacenter`, { primary: source, written, removed })
      },
      onError: (kind, error) => {
        const reason = errorMessage(error)
        dedupLog.log('warn', 'failed to replicate ACLs from the primary datacenter; retrying', reason, {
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

const missingTokenError = (source: string): MusterError =>
  new MusterError('ACL_COPY_REFUSED', 'there is no replication token', {
    hint: `create a token with acl = "write" in ${source}, and set it here: muster acl set-agent-token replication`,
  })
