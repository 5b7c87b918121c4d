import { sameName } from '../../lib/text/same-name.js'
import type { ChangeJson, ChangeLogJson } from '../../model/api/changes.js'
import { isOfWholeNode } from '../../model/changes.js'
import type { ApiClient } from '../api/client.js'
import type { DnsExplanation, InstanceExplanation } from './explanation.js'

/** The explanation must not wait for servers that are down. */
const timeoutMs = 2000

/** Returns the recent changes of a service, oldest first, or none if they are unavailable. */
export async function recentChanges(
  client: ApiClient,
  service: string,
  datacenter: string,
): Promise<readonly ChangeJson[]> {
  if (service === '') return []
  const query = { service, limit: '1000', timeout: '500ms', dc: datacenter || undefined }
  // Unlike `get`, this does not print the hint for a token that may read no changes.
  return client
    .request('GET', '/v1/changes', query, undefined, AbortSignal.timeout(timeoutMs))
    .then(({ status, body }) => (status === 200 ? (JSON.parse(body) as ChangeLogJson).Changes : []))
    .catch(() => [])
}

/** Adds each instance's last change that matters, and the last removal of one that is gone if that is the latest. */
export function withLastChanges(explanation: DnsExplanation, changes: readonly ChangeJson[]): DnsExplanation {
  const relevant = changes.filter(matters)
  const Instances = explanation.Instances.map(instance => {
    const own = relevant.filter(change => concerns(change, instance))
    const LastChange = own.findLast(change => stillExcludes(change, instance)) ?? own.at(-1)
    return { ...instance, ...(LastChange && { LastChange }) }
  })
  const removal = relevant.findLast(isRemoval)
  const isGone = removal !== undefined && !Instances.some(instance => concerns(removal, instance))
  const isLatest = explanation.InDNS !== true || removal === relevant.at(-1)
  return { ...explanation, Instances, ...(isGone && isLatest && { LastChange: removal }) }
}

/** A node that restarts or is silent stays in DNS. */
const matters = ({ Kind, Action }: ChangeJson): boolean =>
  Kind !== 'gap' && !(Kind === 'node' && ['restarting', 'silent'].includes(Action))

const concerns = (change: ChangeJson, { Node, ID }: InstanceExplanation): boolean =>
  change.Kind === 'snapshot'
  || (sameName(change.Node ?? '', Node) && (isOfWholeNode(change) || change.ServiceID === ID))

const isRemoval = ({ Kind, Action }: ChangeJson): boolean =>
  Kind === 'snapshot'
  || ((Kind === 'node' || Kind === 'service') && ['deregistered', 'left', 'removed'].includes(Action))

/** Whether a change has caused a state that keeps the instance out of DNS now. */
function stillExcludes({ Kind, Action, ID }: ChangeJson, { InDNS, Checks, Maintenance }: InstanceExplanation): boolean {
  if (InDNS === true) return false
  if (Kind === 'maintenance') return Action === 'enabled' && Maintenance.length > 0
  const isFailure = Kind === 'node' && Action === 'failed'
  const [id, status] = isFailure ? ['serfHealth', 'critical'] : [ID, Action]
  return status !== 'passing' && Checks.some(({ CheckID, Status }) => CheckID === id && Status === status)
}
