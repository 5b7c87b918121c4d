import {
  isServerService,
  rebootedOutput,
  type Check,
  type CheckData,
  type NodeContents,
  type NodeData,
  type Service,
  type ServiceData,
  type SyncRequest,
} from '../../catalog/index.js'
import { serfHealthCheckId } from '../../model/catalog/health.js'
import { visiting, type Work } from '../../lib/async/in-slices.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { LocalCheck, HealthReads } from '../api.js'
import { originText } from '../sources/source.js'
import { checkData, serviceData } from './catalog-data.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { withMaps } from '../../model/catalog/with-maps.js'
import { serviceFields } from '../../model/catalog/service-fields.js'
import type { SyncEntry } from './denial-log.js'

/** This server's `consul` service in the catalog. Undefined on a client agent. */
export type ConsulService = Omit<ServiceData, 'node'> | undefined

/**
 * Whether the ID is that of the server's `consul` service, which the cluster manages unless the agent has its own
 * service with that ID.
 */
const isClusterManaged = (id: string, local: HealthReads, consulService: ConsulService): boolean =>
  id === consulService?.id && !local.services().has(id)

/** A catalog entry of this node that was changed externally and is being corrected. */
export interface Correction {
  readonly entry: SyncEntry
  /** Where the entry is declared: `conf/web.json:4`, `api`, or `nobody` if this agent does not know it. */
  readonly owner: string
  readonly reason: 'changed by someone else' | 'missing in the catalog' | 'registered by someone else'
}

/**
 * The result of a full comparison. `tags` holds the catalog's tags for services with tag override, to be adopted
 * locally.
 */
export interface SyncComparison {
  readonly changes: SyncRequest
  readonly corrections: readonly Correction[]
  readonly tags: ReadonlyMap<string, readonly string[]>
}

/** The cluster manages `consulService`. */
export interface CompareOptions {
  readonly ignoreOutput: boolean
  readonly consulService: ConsulService
  /** Entries that need no comparison; see {@link findSynced}. */
  readonly synced?: EntryIds
}

export interface EntryIds {
  readonly services: Set<string>
  readonly checks: Set<string>
}

const entriesPerSlice = 250

/**
 * Returns the entries that the catalog has in their local version, so that {@link compare} has little left to do. The
 * caller must remove the entries that change while the work is interrupted.
 */
export function* findSynced(
  local: HealthReads,
  remote: NodeContents,
  node: string,
  ignoreOutput: boolean,
): Work<EntryIds> {
  const synced = { services: new Set<string>(), checks: new Set<string>() }
  const visitService = (stored: Service): void => {
    const definition = local.services().get(stored.id)?.definition
    if (definition !== undefined && sameService(stored, serviceData(node, definition))) synced.services.add(stored.id)
  }
  const visitCheck = (stored: Check): void => {
    const check = local.checks().get(stored.id)
    if (check === undefined || hasOldTags(stored, check, local)) return
    if (sameCheck(stored, checkData(node, check), ignoreOutput)) synced.checks.add(stored.id)
  }
  yield* visiting(remote.services, visitService, entriesPerSlice)
  yield* visiting(remote.checks, visitCheck, entriesPerSlice)
  return synced
}

export const isEmpty = ({ put, remove }: SyncRequest): boolean =>
  put.services.length + put.checks.length + remove.services.length + remove.checks.length === 0

/**
 * Computes the writes that make the catalog match the local state. External changes are overwritten and unknown entries
 * removed, except for the entries that the cluster manages (`serfHealth`, and a server's `consul` service unless
 * declared locally) and the tags of services with tag override. `ignoreOutput` skips checks that differ only in output.
 */
export function compare(
  local: HealthReads,
  remote: NodeContents,
  node: NodeData,
  options: CompareOptions,
): SyncComparison {
  const services = compareServices(local, remote, node.node, options)
  const checks = compareChecks(local, remote, node.node, options)
  return {
    changes: {
      node,
      put: { services: services.put, checks: checks.put },
      remove: { services: services.remove, checks: checks.remove },
    },
    corrections: [...services.corrections, ...checks.corrections],
    tags: services.tags,
  }
}

/** Whether the catalog's node entry is up to date. */
export const sameNode = (remote: NodeContents, desired: NodeData): boolean =>
  remote.node !== undefined && nodeFields.equal(withMaps(remote.node), withMaps(desired), ['node', 'origin'])

function compareServices(local: HealthReads, remote: NodeContents, node: string, options: CompareOptions) {
  const remoteById = new Map(remote.services.map(service => [service.id, service]))
  const put: ServiceData[] = []
  const corrections: Correction[] = []
  const tags = new Map<string, readonly string[]>()
  for (const [id, { definition, origin }] of local.services()) {
    if (options.synced?.services.has(id) === true) continue
    const stored = remoteById.get(id)
    const adoptsTags = stored !== undefined && definition.enableTagOverride && !sameData(stored.tags, definition.tags)
    if (adoptsTags) tags.set(id, stored.tags)
    const desired = serviceData(node, adoptsTags ? { ...definition, tags: stored.tags } : definition)
    if (stored !== undefined && sameService(stored, desired)) continue
    put.push(desired)
    corrections.push({
      entry: { kind: 'service', id },
      owner: originText(origin),
      reason: stored === undefined ? 'missing in the catalog' : 'changed by someone else',
    })
  }
  const remove = remote.services
    .map(service => service.id)
    .filter(id => !isClusterManaged(id, local, options.consulService) && !local.services().has(id))
  const storedConsulService = options.consulService && remoteById.get(options.consulService.id)
  if (
    options.consulService !== undefined
    && storedConsulService !== undefined
    && isClusterManaged(storedConsulService.id, local, options.consulService)
    && !isServerService(storedConsulService)
  ) {
    put.push({ ...options.consulService, node })
    corrections.push({
      entry: { kind: 'service', id: storedConsulService.id },
      owner: 'nobody',
      reason: 'changed by someone else',
    })
  }
  corrections.push(...remove.map(id => unknownEntry({ kind: 'service', id })))
  return { put, remove, corrections, tags }
}

function compareChecks(local: HealthReads, remote: NodeContents, node: string, options: CompareOptions) {
  const remoteById = new Map(remote.checks.map(check => [check.id, check]))
  const put: CheckData[] = []
  const corrections: Correction[] = []
  for (const check of local.checks().values()) {
    const { id } = check
    if (id === serfHealthCheckId || options.synced?.checks.has(id) === true) continue
    const stored = remoteById.get(id)
    const desired = checkData(node, check)
    const same = stored !== undefined && sameCheck(stored, desired, options.ignoreOutput)
    if (same && !hasOldTags(stored, check, local)) continue
    put.push(desired)
    if (same || stored?.output === rebootedOutput) continue
    corrections.push({
      entry: { kind: 'check', id },
      owner: originText(check.origin),
      reason: stored === undefined ? 'missing in the catalog' : 'changed by someone else',
    })
  }
  const remove = remote.checks.filter(check => isForeign(check, local, options.consulService)).map(check => check.id)
  corrections.push(...remove.map(id => unknownEntry({ kind: 'check', id })))
  return { put, remove, corrections }
}

/**
 * Checks carry their service's name and tags as of their own last write, both locally and in the catalog. A check that
 * was re-registered with its service has the new tags; a standalone check keeps the old ones.
 */
function hasOldTags(stored: Check, check: LocalCheck, local: HealthReads): boolean {
  const service = local.services().get(check.serviceId)?.definition
  if (service === undefined || service.enableTagOverride) return false
  return (
    stored.serviceName !== service.name
    || (sameData(check.serviceTags, service.tags) && !sameData(stored.serviceTags, service.tags))
  )
}

const isForeign = (check: Check, local: HealthReads, consulService: ConsulService): boolean =>
  check.id !== serfHealthCheckId
  && !isClusterManaged(check.serviceId, local, consulService)
  && !local.checks().has(check.id)

const unknownEntry = (entry: SyncEntry): Correction => ({
  entry,
  owner: 'nobody',
  reason: 'registered by someone else',
})

const sameService = (stored: Service, desired: ServiceData): boolean =>
  serviceFields.equal(withMaps(stored), withMaps(desired), ['node'])

const sameCheck = (stored: Check, desired: CheckData, ignoreOutput: boolean): boolean =>
  checkFields.equal(
    stored,
    desired,
    ignoreOutput && stored.output !== rebootedOutput ? ['node', 'since', 'output'] : ['node', 'since'],
  )

/** Combines two requests. The entries of the second win. */
export function union(a: SyncRequest, b: SyncRequest): SyncRequest {
  const byId = <Entry extends { readonly id: string }>(
    left: readonly Entry[],
    right: readonly Entry[],
  ): readonly Entry[] =>
    right.length === 0 ? left : [...new Map([...left, ...right].map(entry => [entry.id, entry])).values()]
  return {
    node: a.node,
    put: { services: byId(a.put.services, b.put.services), checks: byId(a.put.checks, b.put.checks) },
    remove: {
      services: [...new Set([...a.remove.services, ...b.remove.services])],
      checks: [...new Set([...a.remove.checks, ...b.remove.checks])],
    },
  }
}

/**
 * Returns the removals of the services that were renamed to a name that ACLs deny. The catalog would otherwise go on
 * listing each of them under a name that this node no longer serves.
 */
export function removalsOfRenamed(
  request: SyncRequest,
  remote: NodeContents,
  isDenied: (serviceId: string) => boolean,
): SyncRequest {
  const names = new Map(request.put.services.map(({ id, name }) => [id, name]))
  const services = remote.services.flatMap(({ id, name }) =>
    isDenied(id) && (names.get(id) ?? name) !== name ? id : [],
  )
  return { ...request, put: { services: [], checks: [] }, remove: { services, checks: [] } }
}
