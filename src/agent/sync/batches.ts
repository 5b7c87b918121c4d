import type { CheckData, NodeData, ServiceData, DeniedSyncEntry, SyncRequest } from '../../catalog/index.js'
import type { EntryTokens, TokenBatch } from './entry-tokens.js'

/** Batches that can be sent concurrently, by token. */
class Wave {
  readonly #changes = new Map<
    string,
    {
      readonly put: { readonly services: ServiceData[]; readonly checks: CheckData[] }
      readonly remove: { readonly services: string[]; readonly checks: string[] }
    }
  >()

  of(token: string) {
    const existing = this.#changes.get(token)
    if (existing !== undefined) return existing
    const entries = { put: { services: [], checks: [] }, remove: { services: [], checks: [] } }
    this.#changes.set(token, entries)
    return entries
  }

  batches(node: NodeData, agentToken: string): readonly TokenBatch[] {
    return [...this.#changes].map(([token, entries]) => ({
      token,
      changes: { node, ...(token !== agentToken && { skipNodeUpdate: true }), ...entries },
    }))
  }
}

/**
 * Groups changes by token, in waves that must be sent in order: the node and its critical checks, services with their
 * checks, the critical checks of other services, the remaining checks, and finally removals, with the agent's token. An
 * instance is therefore not served between the recovery of one check and the failure of another. A check that is
 * written with its service uses the service's token, so that both are in one transaction. If all changes use the
 * agent's token, as without ACLs, they form a single batch.
 * @param withNode whether the node's own entry has to be written
 */
export function batchByToken(
  changes: SyncRequest,
  tokens: Pick<EntryTokens, 'agent' | 'service' | 'check'>,
  withNode: boolean,
): readonly (readonly TokenBatch[])[] {
  const { node, put, remove } = changes
  const { agent } = tokens
  const isPlain =
    put.services.every(({ id }) => tokens.service(id) === agent)
    && put.checks.every(({ id }) => tokens.check(id) === agent)
  if (isPlain) return [[{ token: agent, changes }]]
  const waves = [new Wave(), new Wave(), new Wave(), new Wave(), new Wave()] as const
  const [ofNode, ofServices, failing, others, removals] = waves
  if (withNode) ofNode.of(agent)
  const used = new Map<string, string>()
  for (const service of put.services) {
    const token = tokens.service(service.id)
    used.set(service.id, token)
    ofServices.of(token).put.services.push(service)
  }
  for (const check of put.checks) {
    const token = used.get(check.serviceId) ?? tokens.check(check.id)
    const ifCritical = check.serviceId === '' ? ofNode : failing
    const wave = used.has(check.serviceId) ? ofServices : check.status === 'critical' ? ifCritical : others
    wave.of(token).put.checks.push(check)
  }
  for (const id of remove.services) removals.of(agent).remove.services.push(id)
  for (const id of remove.checks) removals.of(agent).remove.checks.push(id)
  return waves.map(wave => wave.batches(node, agent)).filter(wave => wave.length > 0)
}

const deniedIds = (denied: readonly DeniedSyncEntry[], kind: DeniedSyncEntry['kind']): ReadonlySet<string> =>
  new Set(denied.filter(one => one.kind === kind).map(one => one.id))

/** If a service is denied, its checks must not vouch for the older definition that the catalog still has. */
function retriableChecks({ checks }: SyncRequest['put'], denied: readonly DeniedSyncEntry[]): readonly CheckData[] {
  const serviceIds = deniedIds(denied, 'service')
  const checkIds = deniedIds(denied, 'check')
  return checks.filter(
    ({ id, serviceId, status }) => checkIds.has(id) && (status === 'critical' || !serviceIds.has(serviceId)),
  )
}

/** Another attempt at the checks that were denied with their service's token, and that have a token of their own. */
export function ownTokenBatches(
  { node, put }: SyncRequest,
  tokens: Pick<EntryTokens, 'agent' | 'service' | 'check'>,
  denied: readonly DeniedSyncEntry[],
): readonly TokenBatch[] {
  const written = new Set(put.services.map(({ id }) => id))
  const wave = new Wave()
  for (const check of retriableChecks(put, denied)) {
    const token = tokens.check(check.id)
    if (written.has(check.serviceId) && token !== tokens.service(check.serviceId)) wave.of(token).put.checks.push(check)
  }
  return wave.batches(node, tokens.agent)
}

/**
 * The last attempt at denied changes with another token. The agent's token reports the health of a service whose own
 * token is gone. A removal falls back to the entry's token, for agents that have none of their own.
 */
export function fallbackBatches(
  { node, put, remove }: SyncRequest,
  tokens: Pick<EntryTokens, 'agent' | 'check' | 'previous'>,
  denied: readonly DeniedSyncEntry[],
): readonly TokenBatch[] {
  const { agent } = tokens
  const services = deniedIds(denied, 'service')
  const checks = deniedIds(denied, 'check')
  const wave = new Wave()
  for (const check of retriableChecks(put, denied))
    if (tokens.check(check.id) !== agent) wave.of(agent).put.checks.push(check)
  for (const id of remove.services) {
    const token = tokens.previous('service', id)
    if (services.has(id) && token !== agent) wave.of(token).remove.services.push(id)
  }
  for (const id of remove.checks) {
    const token = tokens.previous('check', id)
    if (checks.has(id) && token !== agent) wave.of(token).remove.checks.push(id)
  }
  return wave.batches(node, agent)
}
