import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { limitedSignal } from '../../lib/async/limited-signal.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import type { CatalogReads, CatalogWrites } from '../../catalog/api.js'
import { replicateObjects, updateReplicationState, type ReplicationStateUpdate } from './replicate.js'
import {
  replicationDiff,
  listReplicated,
  decodeReplicated,
  readListed,
  type ReplicatedObjects,
  type ReplicationDiff,
  type ListedObject,
} from './replicated-objects.js'
import type { ReplicatedKind } from '../../catalog/acl/replication-state.js'

/** An HTTP response from the primary datacenter. `index` is `X-Consul-Index`. */
export interface PrimaryResponse {
  readonly status: number
  readonly index: string
  readonly body: string
}

export interface AclReplicatorDeps {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  /** Name of the primary datacenter. */
  readonly source: string
  readonly kinds: readonly ReplicatedKind[]
  /**
   * Sends a request to the primary with the replication token. Resolves to undefined if no server is reachable.
   * @throws MusterError if the request cannot be attempted
   */
  readonly ask: (target: string, signal: AbortSignal) => Promise<PrimaryResponse | undefined>
  readonly clock: Clock
  /** Called when objects were written or removed. */
  readonly onCopied: (kind: ReplicatedKind, counts: { readonly written: number; readonly removed: number }) => void
  /** Called when a round failed. It will be retried. */
  readonly onFault: (kind: ReplicatedKind, error: unknown) => void
}

/** Blocking query wait time, in seconds. The last success may appear this old. */
const longestWait = 60
/** Timeout in addition to the wait time. Detects a primary that disappeared without closing the connection. */
const responseTimeoutMs = 30_000
/** Minimum milliseconds between rounds, as in Consul. */
const minWait = 1000
/** Retry backoff, in milliseconds. Short, so that a revoked token stops working soon after an outage ends. */
const retries = { min: 1000, max: 5000 }
/** A token takes three keys, and an external etcd allows 128 operations per transaction. */
const maxBatchSize = 40
/** Milliseconds between batches: 100 objects per second, as in Consul. */
const writePause = 400

/**
 * Replicates policies, roles and global tokens from the primary datacenter. Nothing changes while the primary is
 * unreachable. Runs on the leader until `closed`.
 */
export async function replicateFromPrimary(deps: AclReplicatorDeps, closed: AbortSignal): Promise<void> {
  const follower = new AclReplicator(deps, closed)
  await follower.note({ isRunning: true })
  await Promise.all(deps.kinds.map(kind => follower.run(kind)))
}

class AclReplicator {
  readonly #deps: AclReplicatorDeps
  readonly #closed: AbortSignal
  readonly #settled = new Map<ReplicatedKind, ReplicationDiff['wanted']>()

  constructor(deps: AclReplicatorDeps, closed: AbortSignal) {
    this.#deps = deps
    this.#closed = closed
  }

  async run(kind: ReplicatedKind): Promise<void> {
    const { clock, onFault } = this.#deps
    let index = 0
    let failures = 0
    while (!this.#closed.aborted) {
      try {
        const { there, index: at } = await this.#list(kind, index)
        await this.#copy(kind, there)
        index = at
        failures = 0
        await this.note({ copiedTo: { [kind]: at }, lastSuccess: clock.now() })
      } catch (error) {
        if (this.#closed.aborted) return
        index = 0
        failures++
        onFault(kind, error)
        await this.note({ lastError: clock.now(), reason: errorMessage(error) })
      }
      await pause(clock, failures === 0 ? minWait : retryDelay(retries, failures), this.#closed)
    }
  }

  /** Publishes the replication status to all servers. Failures are ignored. */
  async note(news: ReplicationStateUpdate): Promise<void> {
    const { catalog, source } = this.#deps
    await catalog.execute(updateReplicationState(source, news)).catch(() => undefined)
  }

  /** Lists the primary's objects, blocking until they change after `index`. */
  async #list(
    kind: ReplicatedKind,
    index: number,
  ): Promise<{ readonly there: readonly ListedObject[]; readonly index: number }> {
    const response = await this.#request(kind, `index=${index}&wait=${longestWait}s`)
    return { there: readListed(response.body), index: Number(response.index) }
  }

  async #copy<Kind extends ReplicatedKind>(kind: Kind, there: readonly ListedObject[]): Promise<void> {
    const { catalog, clock, onCopied, source } = this.#deps
    const { wanted, surplus } = replicationDiff(
      listReplicated(catalog, kind, clock.now()),
      there,
      this.#settled.get(kind),
    )
    if (wanted.size + surplus.length === 0) return
    const late: string[] = []
    // Delete first, since a new object may reuse the name or secret of a deleted one.
    for (const ids of inBatches(surplus)) await this.#write(kind, [], ids)
    for (const ids of inBatches([...wanted.keys()])) {
      const { body } = await this.#request(kind, ids.map(id => `id=${encodeURIComponent(id)}`).join('&'))
      late.push(...(await this.#write(kind, decodeReplicated(kind, body), [])))
    }
    onCopied(kind, { written: wanted.size - late.length, removed: surplus.length })
    if (late.length > 0) throw idConflictError(source, kind, late)
    this.#settled.set(kind, replicationDiff(listReplicated(catalog, kind, clock.now()), there).wanted)
  }

  async #write<Kind extends ReplicatedKind>(
    kind: Kind,
    wanted: readonly ReplicatedObjects[Kind][],
    surplus: readonly string[],
  ): Promise<readonly string[]> {
    const { catalog, clock } = this.#deps
    const { result } = await catalog.execute(replicateObjects[kind]({ wanted, surplus }))
    await pause(clock, writePause, this.#closed)
    this.#closed.throwIfAborted()
    return result
  }

  /** @throws MusterError with a hint for the operator */
  async #request(kind: ReplicatedKind, query: string): Promise<PrimaryResponse> {
    const { ask, source } = this.#deps
    const { signal, release } = limitedSignal(this.#closed, longestWait * 1000 + responseTimeoutMs)
    try {
      const response = await ask(`/v1/internal/acl/copies/${kind}?${query}`, signal)
      if (response?.status !== 200) throw replicationError(source, kind, response)
      return response
    } finally {
      release()
    }
  }
}

/** Maximum IDs listed in a message. */
const maxNamed = 3

const idConflictError = (source: string, kind: ReplicatedKind, ids: readonly string[]): MusterError =>
  new MusterError(
    'ACL_COPY_TAKEN',
    `${ids.length} of the ${kind} of ${source} cannot be replicated because a local token has the same ID: ${ids.slice(0, maxNamed).join(', ')}${ids.length > maxNamed ? ', ...' : ''}`,
    { hint: 'delete the local token, or create a different token in the primary datacenter' },
  )

/** Creates the error for a failed replication request. */
function replicationError(source: string, kind: ReplicatedKind, response: PrimaryResponse | undefined): MusterError {
  const refused = (message: string, hint: string): MusterError => new MusterError('ACL_COPY_REFUSED', message, { hint })
  const permission = kind === 'tokens' ? 'acl:write' : 'acl:read'
  if (response === undefined)
    return refused(`no server of ${source} can be reached`, 'the local ACLs stay unchanged until one is reachable')
  const said = response.body.trim().slice(0, 200)
  if (response.status === 403 && said.startsWith('ACL not found'))
    return refused(`${source} does not know the replication token`, 'set one: muster acl set-agent-token replication')
  if (response.status === 403)
    return refused(
      `the replication token needs ${permission} in ${source} to replicate ${kind}`,
      'give it a policy with acl = "write" in the primary datacenter, or turn acl.enable_token_replication off',
    )
  if (response.status === 401) return refused(`ACLs are disabled in ${source}`, 'set acl.enabled there')
  return refused(
    `${source} responded with status ${response.status}: ${said}`,
    'see the server logs in that datacenter',
  )
}

function* inBatches(ids: readonly string[]): Iterable<readonly string[]> {
  for (let at = 0; at < ids.length; at += maxBatchSize) yield ids.slice(at, at + maxBatchSize)
}
