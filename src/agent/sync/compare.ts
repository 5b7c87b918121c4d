import {
  isServerService,
  type Check,
  type CheckData,
  type NodeContents,
  type NodeData,
  type Service,
  type ServiceData,
  type SyncRequest,
} from '../../catalog/index.js'
import { serfHealthCheckId } from '../../catalog/model/health.js'
import { sameData } from '../../lib/data/plain-data.js'
import type { LocalCheck, LocalReads } from '../api.js'
import { originText } from '../sources/source.js'
import { checkData, serviceData } from './catalog-data.js'
import { checkFields } from '../../catalog/model/check-fields.js'
import { nodeFields } from '../../catalog/model/node-fields.js'
import { serviceFields } from '../../catalog/model/service-fields.js'

/** This server's `consul` service in the catalog. Undefined on a client agent. */
export type ServersService = Omit<ServiceData, 'node'> | undefined

/**
 * Whether the ID is that of the server's `consul` service, which the cluster manages unless the agent has its own
 * service with that ID.
 */
const isClustersService = (id: string, local: LocalReads, own: ServersService): boolean =>
  id === own?.id && !local.services().has(id)

/** A catalog entry of this node that was changed externally and is being corrected. */
export interface Correction {
  readonly entry: string
  /** Where the entry is declared: `conf/web.json:4`, `api`, or `nobody` if this agent does not know it. */
  readonly owner: string
  readonly reason: 'changed by someone else' | 'missing in the catalog' | 'registered by someone else'
}

/**
 * The result of a full comparison. `tags` holds the catalog's tags for services with tag override, to be adopted
 * locally.
 */
export interface Comparison {
  readonly changes: SyncRequest
  readonly corrections: readonly Correction[]
  readonly tags: ReadonlyMap<string, readonly string[]>
}

/** The cluster manages `consulService`. */
export interface CompareOptions {
  readonly ignoreOutput: boolean
  readonly own: ServersService
}

export const isEmpty = ({ put, remove }: SyncRequest): boolean =>
  put.services.length + put.checks.length + remove.services.length + remove.checks.length === 0

/**
 * Computes the writes that make the catalog match the local state. External changes are overwritten and unknown entries
 * removed, except for the entries that the cluster manages (`serfHealth`, and a server's `consul` service unless
 * declared locally) and the tags of services with tag override. `ignoreOutput` skips checks that differ only in output.
 */
export function compare(local: LocalReads, remote: NodeContents, node: NodeData, options: CompareOptions): Comparison {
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
export const sameNode = (remote: NodeContents, wanted: NodeData): boolean =>
  remote.node !== undefined && nodeFields.equal(withMaps(remote.node), withMaps(wanted), ['node', 'origin'])

function compareServices(local: LocalReads, remote: NodeContents, node: string, options: CompareOptions) {
  const held = new Map(remote.services.map(service => [service.id, service]))
  const put: ServiceData[] = []
  const corrections: Correction[] = []
  const tags = new Map<string, readonly string[]>()
  for (const [id, { definition, origin }] of local.services()) {
    const there = held.get(id)
    const takeTags = there !== undefined && definition.enableTagOverride && !sameData(there.tags, definition.tags)
    if (takeTags) tags.set(id, there.tags)
    const wanted = serviceData(node, takeTags ? { ...definition, tags: there.tags } : definition)
    if (there !== undefined && sameService(there, wanted)) continue
    put.push(wanted)
    corrections.push({
      entry: `service ${id}`,
      owner: originText(origin),
      reason: there === undefined ? 'missing in the catalog' : 'changed by someone else',
    })
  }
  const remove = remote.services
    .map(service => service.id)
    .filter(id => !isClustersService(id, local, options.own) && !local.services().has(id))
  const standIn = options.own && held.get(options.own.id)
  if (
    options.own !== undefined
    && standIn !== undefined
    && isClustersService(standIn.id, local, options.own)
    && !isServerService(standIn)
  ) {
    put.push({ ...options.own, node })
    corrections.push({ entry: `service ${standIn.id}`, owner: 'nobody', reason: 'changed by someone else' })
  }
  corrections.push(...remove.map(id => unknownEntry(`service ${id}`)))
  return { put, remove, corrections, tags }
}

function compareChecks(local: LocalReads, remote: NodeContents, node: string, options: CompareOptions) {
  const held = new Map(remote.checks.map(check => [check.id, check]))
  const put: CheckData[] = []
  const corrections: Correction[] = []
  for (const [id, check] of local.checks()) {
    if (id === serfHealthCheckId) continue
    const there = held.get(id)
    const wanted = checkData(node, check)
    const same = there !== undefined && sameCheck(there, wanted, options.ignoreOutput)
    if (same && !hasOldTags(there, check, local)) continue
    put.push(wanted)
    if (same) continue
    corrections.push({
      entry: `check ${id}`,
      owner: originText(check.origin),
      reason: there === undefined ? 'missing in the catalog' : 'changed by someone else',
    })
  }
  const remove = remote.checks.filter(check => isForeign(check, local, options.own)).map(check => check.id)
  corrections.push(...remove.map(id => unknownEntry(`check ${id}`)))
  return { put, remove, corrections }
}

/**
 * Checks carry their service's name and tags as of their own last write, both locally and in the catalog. A check that
 * was re-registered with its service has the new tags; a standalone check keeps the old ones.
 */
function hasOldTags(there: Check, check: LocalCheck, local: LocalReads): boolean {
  const service = local.services().get(check.serviceId)?.definition
  if (service === undefined || service.enableTagOverride) return false
  return (
    there.serviceName !== check.serviceName
    || (sameData(check.serviceTags, service.tags) && !sameData(there.serviceTags, service.tags))
  )
}

const isForeign = (check: Check, local: LocalReads, own: ServersService): boolean =>
  check.id !== serfHealthCheckId && !isClustersService(check.serviceId, local, own) && !local.checks().has(check.id)

const unknownEntry = (entry: string): Correction => ({ entry, owner: 'nobody', reason: 'registered by someone else' })

const sameService = (there: Service, wanted: ServiceData): boolean =>
  serviceFields.equal(withMaps(there), withMaps(wanted), ['node'])

const sameCheck = (there: Check, wanted: CheckData, ignoreOutput: boolean): boolean =>
  checkFields.equal(there, wanted, ignoreOutput ? ['node', 'since', 'output'] : ['node', 'since'])

/** Replaces null maps with empty ones, which mean the same to an agent. */
const withMaps = <Data extends NodeData | ServiceData>(data: Data): Data => ({
  ...data,
  meta: data.meta ?? {},
  taggedAddresses: data.taggedAddresses ?? {},
})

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
