import {
  completeCheck,
  completeService,
  isLocalNode,
  mirrorNode,
  releaseNode,
  type Catalog,
  type CatalogReads,
  type SyncRequest,
} from '../../../catalog/index.js'
import { nextTurn } from '../../../lib/async/next-turn.js'
import { text } from '../../../lib/data/field-values.js'
import { objectsOf, type Fields } from '../../../lib/data/plain-data.js'
import { errorCode, type MusterError } from '../../../lib/errors.js'
import { hours } from '../../../lib/time/duration.js'
import { nodeFields } from '../../../model/catalog/node-fields.js'
import { checkOf, serviceOf } from '../consul-objects.js'
import { exporterOf, isExportedCopy } from '../export/mark.js'
import { noNodesError, type ConsulApi } from './consul-client.js'
import { filterExisting, unlistedNode, unlistedService, type RoundResult, type Unlisted } from './unlisted.js'
import { mirrorCause } from './cause.js'

interface NodeMirrorDeps {
  readonly catalog: Catalog
  readonly source: ConsulApi
  readonly onOwnCopies: (count: number) => void
}

/** Makes the mirrored nodes equal to Consul's listing. */
export async function copyNodes(deps: NodeMirrorDeps, closed: AbortSignal, body = '[]'): Promise<RoundResult> {
  const { catalog, source, onOwnCopies } = deps
  const listed = JSON.parse(body) as readonly Fields[]
  if (listed.length === 0) throw noNodesError(source)
  const copies = listed.filter(isExportedCopy)
  onOwnCopies(copies.filter(node => exporterOf(node) === catalog.clusterId.get()).length)
  // Another muster cluster may have taken over a node that is mirrored here.
  for (const name of copies.map(({ Node }) => text(Node)))
    if (catalog.nodes.find(name)?.origin !== undefined) await catalog.execute(releaseNode(name, true), mirrorCause)
  const remote = listed.filter(node => !isExportedCopy(node))
  const hidden: Unlisted[] = []
  const local: string[] = []
  let invalid: MusterError | undefined
  for (const node of remote) {
    if (isLocalNode(catalog, text(node.Node))) local.push(text(node.Node))
    else
      hidden.push(
        ...(await copyNode(deps, node, closed).catch((error: unknown) => {
          // Consul accepts some services that muster rejects, and such a node must not hold up the others.
          if (errorCode(error) !== 'REGISTER_INVALID') throw error
          invalid ??= error as MusterError
          return []
        })),
      )
    await nextTurn()
  }
  const present = new Set(remote.map(({ Node }) => text(Node).toLowerCase()))
  const gone = [...catalog.nodes.all()]
    .filter(({ node, origin }) => origin !== undefined && !present.has(node.toLowerCase()))
    .map(({ node }) => unlistedNode(node))
  const retained = new Set(await filterExisting(source, gone, closed))
  for (const node of gone) if (!retained.has(node)) await catalog.execute(releaseNode(node.name, true), mirrorCause)
  if (invalid !== undefined) throw invalid
  return {
    counts: { objects: remote.length - local.length, left: local.length },
    hidden: [...hidden, ...retained],
    untilOutdated: signal => untilOneIsReleased(catalog, local, signal),
  }
}

/** Returns the node's services that Consul has, but hides from the token. */
async function copyNode(
  { catalog, source }: NodeMirrorDeps,
  node: Fields,
  closed: AbortSignal,
): Promise<readonly Unlisted[]> {
  const request = mirrorRequest(node, source.address, catalog)
  const gone = request.remove.services.map(id => ({ id, ...unlistedService(request.node.node, id) }))
  const retained = await filterExisting(source, gone, closed)
  await push(catalog, withoutRemovals(request, new Set(retained.map(({ id }) => id)), catalog))
  return retained
}

/** A machine may start its Consul agent before its muster agent has left. */
async function untilOneIsReleased(catalog: CatalogReads, names: readonly string[], signal: AbortSignal): Promise<void> {
  while (!signal.aborted && names.every(name => isLocalNode(catalog, name))) {
    const topic = catalog.nodes.topics.all()
    await catalog.wait(topic, topic.index, hours(1), signal)
  }
}

async function push(catalog: Catalog, request: SyncRequest): Promise<void> {
  while (!(await catalog.execute(mirrorNode(request), mirrorCause)).result.complete) await nextTurn()
}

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
