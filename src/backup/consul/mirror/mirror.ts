import {
  startMirror,
  stopMirror,
  isLocalNode,
  mirrorKeys,
  mirrorNode,
  adoptKeys,
  releaseNode,
  completeCheck,
  completeService,
  type Catalog,
  type KvData,
  type KvEntry,
  type SyncRequest,
  type CatalogReads,
} from '../../../catalog/index.js'
import { parseExactly, readUint64 } from '../../../lib/data/big-numbers.js'
import type { Clock } from '../../../lib/async/clock.js'
import { text } from '../../../lib/data/field-values.js'
import { nextTurn } from '../../../lib/async/next-turn.js'
import { pause } from '../../../lib/async/pause.js'
import { objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { retryDelay } from '../../../lib/async/retry-delay.js'
import { queryConsul, findMissingObjects, keysPath, nodesPath, noNodesError, type ConsulApi } from './consul-client.js'
import { checkOf, serviceOf } from '../consul-objects.js'
import { nodeFields } from '../../../model/catalog/node-fields.js'

/**
 * Builds the sync request that makes the local copy match a Consul node with its services and checks. The copy has no
 * node ID, so a muster agent can take over the name at any time.
 */
function mirrorRequest(remote: Fields, origin: string, state: CatalogReads): SyncRequest {
  const node = text(remote.Node)
  // Skip service mesh services, which have a kind.
  const services = objectsOf(remote.Services)
    .filter(({ Kind }) => ['', 'typical'].includes(text(Kind)))
    .map(service => ({ ...completeService(serviceOf(service)), node }))
  const ids = new Set(['', ...services.map(({ id }) => id)])
  const checks = objectsOf(remote.Checks)
    .filter(({ ServiceID }) => ids.has(text(ServiceID)))
    .map(check => completeCheck(checkOf(check), node))
  const present = new Set([...services.map(({ id }) => `service ${id}`), ...checks.map(({ id }) => `check ${id}`)])
  const gone = (kind: string, rows: readonly { readonly id: string }[]): readonly string[] =>
    rows.map(({ id }) => id).filter(id => !present.has(`${kind} ${id}`))
  return {
    node: { ...nodeFields.fromApi(remote), id: '', origin },
    put: { services, checks },
    remove: {
      services: gone('service', state.services.ofNode(node)),
      checks: gone('check', state.checks.ofNode(node)),
    },
  }
}

/** Returns the request without the removal of the `retained` services and their checks. */
const withoutRemovals = (
  request: SyncRequest,
  retained: ReadonlySet<string>,
  { checks }: Pick<CatalogReads, 'checks'>,
): SyncRequest => ({
  ...request,
  remove: {
    services: request.remove.services.filter(id => !retained.has(id)),
    checks: request.remove.checks.filter(id => !retained.has(checks.get(request.node.node, id)?.serviceId ?? '')),
  },
})

/** A mirrored object that is missing from Consul's listing. */
interface Unlisted {
  /** For the log. */
  readonly name: string
  /** The transaction operation that reads it. */
  readonly operation: Fields
}

const unlistedKey = (key: string): Unlisted => ({ name: key, operation: { KV: { Verb: 'get', Key: key } } })

const unlistedNode = (node: string): Unlisted => ({
  name: node,
  operation: { Node: { Verb: 'get', Node: { Node: node } } },
})

const unlistedService = (node: string, id: string): Unlisted => ({
  name: `${id} on ${node}`,
  operation: { Service: { Verb: 'get', Node: node, Service: { ID: id } } },
})

/** Maximum operations per transaction that all Consul versions accept. */
const maxOperations = 64

/**
 * Returns the objects that still exist in Consul. Listings silently omit what the token cannot read, but a transaction
 * reports "doesn't exist" only for objects that are really gone.
 * @throws MusterError MIRROR_REFUSED, MIRROR_UNREACHABLE
 */
async function filterExisting<Row extends Unlisted>(
  api: ConsulApi,
  unlisted: readonly Row[],
  closing: AbortSignal,
): Promise<readonly Row[]> {
  const present: Row[] = []
  for (let start = 0; start < unlisted.length; start += maxOperations) {
    const batch = unlisted.slice(start, start + maxOperations)
    const operations = batch.map(({ operation }) => operation)
    const absent = await findMissingObjects(api, operations, closing)
    present.push(...batch.filter((_, index) => !absent.has(index)))
  }
  return present
}

export interface MirrorDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
  /** Key prefixes to mirror; '' for all keys. */
  readonly prefixes: readonly string[]
  readonly clock: Clock
  /**
   * Called after a part is first copied, and again after recovery from an error. `left` counts objects skipped because
   * they are managed locally.
   */
  readonly onCopied: (part: string, counts: { readonly objects: number; readonly left: number }) => void
  /** Called when copying a part fails. The copy is retried. */
  readonly onError: (part: string, error: unknown) => void
  /**
   * Called after each round with the objects that exist in the source but that the token cannot read. Their copies stay
   * unchanged. The list is usually empty.
   */
  readonly onHidden: (part: string, names: readonly string[]) => void
  /** Called with newly mirrored keys that are locked locally. The source may have a second holder for those locks. */
  readonly onLocked: (keys: readonly string[]) => void
}

/**
 * Minimum pause between rounds, in milliseconds and as a multiple of the round's duration. Without it, a large catalog
 * that changes constantly would be read constantly.
 */
const minPause = 250
const pauseFactor = 4
/** Retry delay after a failed round, in milliseconds. */
const retries = { min: 1000, max: 30_000 }
/** Batch limits that every store accepts: the number of keys, and the value bytes at which a batch is closed. */
const [maxKeys, enoughBytes] = [40, 512 * 1024]

/** Maintains a read-only copy of a running Consul's catalog and keys until `closed` is aborted. */
export async function mirrorConsul(deps: MirrorDeps, closed: AbortSignal): Promise<void> {
  const { catalog, source, prefixes, onLocked } = deps
  // Take ownership of keys left by a previous mirror, so they are not deleted just because this source lacks them.
  if (catalog.mirror.get() === undefined)
    for (const copies of inBatches(copiesBelow(catalog, '')))
      await catalog.execute(adoptKeys(copies.map(({ key }) => key)))
  await catalog.execute(startMirror({ address: source.address, prefixes }))
  const locked = prefixes.flatMap(prefix =>
    [...catalog.kv.keysBelow(prefix)].filter(key => (catalog.locks.get(key)?.session ?? '') !== ''),
  )
  if (locked.length > 0) onLocked(locked)
  await Promise.all([
    replicate(deps, 'nodes', nodesPath, body => copyNodes(deps, closed, body), closed),
    ...prefixes.map(prefix =>
      replicate(
        deps,
        `keys below ${JSON.stringify(prefix)}`,
        `${keysPath(prefix)}?recurse`,
        body => copyKeys(deps, prefix, closed, body),
        closed,
      ),
    ),
  ])
}

/** Stops mirroring. Removes the copies of agent nodes and retains everything else as local data. */
export async function stopMirroring(catalog: Catalog): Promise<void> {
  for (const { node, origin } of [...catalog.nodes.all()])
    if (origin !== undefined) await catalog.execute(releaseNode(node))
  if (catalog.mirror.get() !== undefined) await catalog.execute(stopMirror)
}

type MirrorCounts = Parameters<MirrorDeps['onCopied']>[1]

interface RoundResult {
  readonly counts: MirrorCounts
  readonly hidden: readonly Unlisted[]
}

async function replicate(
  { source, clock, onCopied, onError, onHidden }: MirrorDeps,
  part: string,
  path: string,
  copy: (body: string | undefined) => Promise<RoundResult>,
  closed: AbortSignal,
): Promise<void> {
  let index = 0
  let failures = 0
  let isReported = false
  let isConfirming = false
  while (!closed.aborted) {
    let delayMs: number
    try {
      const response = await queryConsul(source, path, index, closed)
      const startedAt = clock.monotonic()
      const { counts, hidden } = await copy(response.body)
      delayMs = Math.max(minPause, pauseFactor * (clock.monotonic() - startedAt))
      // A listing reflects the permissions at the time of the request, so confirm hidden objects with a second one.
      isConfirming = hidden.length > 0 && !isConfirming
      // An index that went backward means that Consul was reset; start over.
      index = response.index >= index && !isConfirming ? response.index : 0
      failures = 0
      if (!isReported) onCopied(part, counts)
      isReported = true
      if (!isConfirming)
        onHidden(
          part,
          hidden.map(({ name }) => name),
        )
    } catch (error) {
      if (closed.aborted) return
      index = 0
      isReported = false
      onError(part, error)
      delayMs = retryDelay(retries, ++failures)
    }
    await pause(clock, delayMs, closed)
  }
}

async function copyNodes({ catalog, source }: MirrorDeps, closed: AbortSignal, body = '[]'): Promise<RoundResult> {
  const remote = JSON.parse(body) as readonly Fields[]
  if (remote.length === 0) throw noNodesError(source)
  const hidden: Unlisted[] = []
  let left = 0
  for (const node of remote) {
    if (isLocalNode(catalog, text(node.Node))) left++
    else {
      const request = mirrorRequest(node, source.address, catalog)
      const gone = request.remove.services.map(id => ({ id, ...unlistedService(request.node.node, id) }))
      const retained = await filterExisting(source, gone, closed)
      hidden.push(...retained)
      await push(catalog, withoutRemovals(request, new Set(retained.map(({ id }) => id)), catalog))
    }
    await nextTurn()
  }
  const present = new Set(remote.map(({ Node }) => text(Node).toLowerCase()))
  const gone = [...catalog.nodes.all()]
    .filter(({ node, origin }) => origin !== undefined && !present.has(node.toLowerCase()))
    .map(({ node }) => unlistedNode(node))
  const retained = new Set(await filterExisting(source, gone, closed))
  for (const node of gone) if (!retained.has(node)) await catalog.execute(releaseNode(node.name, true))
  return { counts: { objects: remote.length - left, left }, hidden: [...hidden, ...retained] }
}

async function push(catalog: Catalog, request: SyncRequest): Promise<void> {
  while (!(await catalog.execute(mirrorNode(request))).result.complete) await nextTurn()
}

async function copyKeys(
  { catalog, source }: MirrorDeps,
  prefix: string,
  closed: AbortSignal,
  body = '[]',
): Promise<RoundResult> {
  const pairs = (parseExactly(body) as readonly Fields[]).map((remote): KvData => ({
    key: text(remote.Key),
    flags: readUint64(remote.Flags) ?? 0n,
    value: Buffer.from(text(remote.Value), 'base64'),
  }))
  const differs = ({ key, flags, value }: KvData): boolean => {
    const existing = catalog.kv.get(key)
    return existing?.flags !== flags || !existing.value.equals(value) || !catalog.kv.isMirrored(key)
  }
  for (const put of inBatches(pairs.filter(differs))) await catalog.execute(mirrorKeys({ put, remove: [] }))
  const present = new Set(pairs.map(({ key }) => key))
  const missing = copiesBelow(catalog, prefix).filter(({ key }) => !present.has(key))
  const hidden = await filterExisting(
    source,
    missing.map(({ key }) => unlistedKey(key)),
    closed,
  )
  const retained = new Set(hidden.map(({ name }) => name))
  for (const copies of inBatches(missing.filter(({ key }) => !retained.has(key))))
    await catalog.execute(mirrorKeys({ put: [], remove: copies.map(({ key }) => key) }))
  return { counts: { objects: pairs.length, left: 0 }, hidden }
}

/** Returns the mirrored entries under a prefix. */
const copiesBelow = ({ kv }: Catalog, prefix: string): readonly KvEntry[] =>
  [...kv.keysBelow(prefix)].filter(key => kv.isMirrored(key)).flatMap(key => kv.get(key) ?? [])

function* inBatches<Row extends KvData>(rows: readonly Row[]): Iterable<readonly Row[]> {
  let batch: Row[] = []
  let bytes = 0
  for (const row of rows) {
    batch.push(row)
    bytes += row.value.length
    if (batch.length < maxKeys && bytes < enoughBytes) continue
    yield batch
    batch = []
    bytes = 0
  }
  if (batch.length > 0) yield batch
}
