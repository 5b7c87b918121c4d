import type { Clock } from '../../lib/async/clock.js'
import { MusterError, errorMessage } from '../../lib/errors.js'
import { withTimeout } from '../../lib/async/with-timeout.js'
import { pause } from '../../lib/async/pause.js'
import { retryDelay } from '../../lib/async/retry-delay.js'
import { chunks } from '../../lib/data/chunks.js'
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
import { meansUnknownToken } from '../../model/api/error-texts.js'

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
  readonly request: (target: string, signal: AbortSignal) => Promise<PrimaryResponse | undefined>
  readonly clock: Clock
  /** Called when objects were written or removed. */
  readonly onReplicated: (kind: ReplicatedKind, counts: { readonly written: number; readonly removed: number }) => void
  /** Called when a round failed. It will be retried. */
  readonly onError: (kind: ReplicatedKind, error: unknown) => void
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
  const replicator = new AclReplicator(deps, closed)
  await replicator.updateStatus({ isRunning: true })
  await Promise.all(deps.kinds.map(kind => replicator.run(kind)))
}

class AclReplicator {
  readonly #deps: AclReplicatorDeps
  readonly #closed: AbortSignal
  readonly #ignoredDifferences = new Map<ReplicatedKind, ReplicationDiff['upserts']>()

  constructor(deps: AclReplicatorDeps, closed: AbortSignal) {
    this.#deps = deps
    this.#closed = closed
  }

  async run(kind: ReplicatedKind): Promise<void> {
    const { clock, onError } = this.#deps
    let index = 0
    let failures = 0
    while (!this.#closed.aborted) {
      try {
        const { remote, index: at } = await this.#list(kind, index)
        await this.#replicate(kind, remote)
        index = at
        failures = 0
        await this.updateStatus({ copiedTo: { [kind]: at }, lastSuccess: clock.now() })
      } catch (error) {
        if (this.#closed.aborted) return
        index = 0
        failures++
        onError(kind, error)
        await this.updateStatus({ lastError: clock.now(), reason: errorMessage(error) })
      }
      await pause(clock, failures === 0 ? minWait : retryDelay(retries, failures), this.#closed)
    }
  }

  /** Publishes the replication status to all servers. Failures are ignored. */
  async updateStatus(update: ReplicationStateUpdate): Promise<void> {
    const { catalog, source } = this.#deps
    await catalog.execute(updateReplicationState(source, update)).catch(() => undefined)
  }

  /** Lists the primary's objects, blocking until they change after `index`. */
  async #list(
    kind: ReplicatedKind,
    index: number,
  ): Promise<{ readonly remote: readonly ListedObject[]; readonly index: number }> {
    const response = await this.#request(kind, `index=${index}&wait=${longestWait}s`)
    return { remote: readListed(response.body), index: Number(response.index) }
  }

  async #replicate<Kind extends ReplicatedKind>(kind: Kind, remote: readonly ListedObject[]): Promise<void> {
    const { catalog, clock, onReplicated, source } = this.#deps
    const { upserts, deletes } = replicationDiff(
      listReplicated(catalog, kind, clock.now()),
      remote,
      this.#ignoredDifferences.get(kind),
    )
    if (upserts.size + deletes.length === 0) return
    const conflicting: string[] = []
    // Delete first, since a new object may reuse the name or secret of a deleted one.
    for (const ids of chunks(deletes, maxBatchSize)) await this.#write(kind, [], ids)
    for (const ids of chunks([...upserts.keys()], maxBatchSize)) {
      const { body } = await this.#request(kind, ids.map(id => `id=${encodeURIComponent(id)}`).join('&'))
      conflicting.push(...(await this.#write(kind, decodeReplicated(kind, body), [])))
    }
    onReplicated(kind, { written: upserts.size - conflicting.length, removed: deletes.length })
    if (conflicting.length > 0) throw idConflictError(source, kind, conflicting)
    this.#ignoredDifferences.set(kind, replicationDiff(listReplicated(catalog, kind, clock.now()), remote).upserts)
  }

  async #write<Kind extends ReplicatedKind>(
    kind: Kind,
    upserts: readonly ReplicatedObjects[Kind][],
    deletes: readonly string[],
  ): Promise<readonly string[]> {
    const { catalog, clock } = this.#deps
    const { result } = await catalog.execute(replicateObjects[kind]({ upserts, deletes }), {
      reason: 'replicated from the primary datacenter',
    })
    await pause(clock, writePause, this.#closed)
    this.#closed.throwIfAborted()
    return result
  }

  /** @throws MusterError with a hint for the operator */
  async #request(kind: ReplicatedKind, query: string): Promise<PrimaryResponse> {
    const { request, source } = this.#deps
    const response = await withTimeout(this.#closed, longestWait * 1000 + responseTimeoutMs, signal =>
      request(`/v1/internal/acl/copies/${kind}?${query}`, signal),
    )
    if (response?.status !== 200) throw replicationError(source, kind, response)
    return response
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
  const failure = (message: string, hint: string): MusterError => new MusterError('ACL_COPY_REFUSED', message, { hint })
  const permission = kind === 'tokens' ? 'acl:write' : 'acl:read'
  if (response === undefined)
    return failure(
      `no server of ${source} can be reached`,
      'the local ACLs stay unchanged until a server there is reachable',
    )
  const excerpt = response.body.trim().slice(0, 200)
  if (response.status === 403 && meansUnknownToken(excerpt))
    return failure(`${source} does not know the replication token`, 'set one: muster acl set-agent-token replication')
  if (response.status === 403)
    return failure(
      `the replication token needs ${permission} in ${source} to replicate ${kind}`,
      'give it a policy with acl = "write" in the primary datacenter, or turn acl.enable_token_replication off',
    )
  if (response.status === 401) return failure(`ACLs are disabled in ${source}`, 'set acl.enabled there')
  return failure(
    `${source} responded with status ${response.status}: ${excerpt}`,
    'see the server logs in that datacenter',
  )
}
