import { sameName } from '../../../lib/text/same-name.js'
import type { CauseSource } from '../../../model/changes.js'
import type { CatalogReads, CatalogWrites } from '../../api.js'
import { withoutRevisions } from '../../fields.js'
import { pushNode } from '../sync-node.js'
import { hasRebooted, memberAlive, type MemberArrival } from './member.js'

/** The output of a check whose result the servers have discarded. */
export const rebootedOutput = 'The machine has rebooted, and its agent has not reported a new result yet'

/** The servers maintain session checks, and `serfHealth`, which has no type. */
const serverTypes = ['session', '']

const cause: CauseSource = { reason: 'its machine has rebooted' }

/**
 * Makes the checks of a member critical if it arrives with a new boot ID, and returns whether it does. Call it before
 * {@link memberAlive}, whose single transaction may be too small for all checks of a node.
 */
export async function discardResultsAfterReboot(
  catalog: CatalogReads & CatalogWrites,
  arrival: MemberArrival,
): Promise<boolean> {
  const { info, bootId, now } = arrival
  const member = catalog.members.get(info.id)
  const node = catalog.nodes.withId(info.id)
  if (member === undefined || node === undefined || !hasRebooted(member, bootId)) return false
  if ('rejection' in memberAlive(arrival)(catalog)) return false
  const result = { status: 'critical', output: rebootedOutput, ...(now !== undefined && { since: now }) }
  // A TTL check keeps its deadline. But while its node was failed, it may have expired, which only the agent knows.
  const lastingTypes = member.state === 'failed' ? serverTypes : [...serverTypes, 'ttl']
  const checks = catalog.checks
    .ofNode(node.node)
    .filter(({ type, status }) => status !== 'critical' && !lastingTypes.includes(type))
    .map(check => ({ ...withoutRevisions(check), ...result }))
  const request = {
    // A sync must have the member's name and address, even if a registration has changed those of the node.
    node: { ...withoutRevisions(node), node: member.info.name, address: member.info.address },
    skipNodeUpdate: true,
    put: { services: [], checks },
    remove: { services: [], checks: [] },
  }
  if (checks.length > 0 && sameName(node.node, member.info.name))
    await pushNode(catalog, request, undefined, undefined, cause)
  return true
}
