// Finds the hosts that would lose a role because the commit misspells their names.
import { grouped } from '../../lib/data/grouped.js'
import { fleetFileName } from '../../model/fleet-file.js'
import type { OpenCommit } from '../git/commit.js'
import { matchesNone } from '../layout/layout.js'
import { hostList, type Objection } from '../plan/objections.js'
import type { Host } from '../plan/types.js'

/**
 * Objects if a host loses a role that has gained a name which matches no machine. A rollback is exempt, since it may
 * bring back the name of a machine that is gone.
 * @param machines undefined if they are unknown
 */
export async function toMisspelledHosts(
  { layout, layoutIn }: OpenCommit,
  hosts: readonly Host[],
  machines: readonly string[] | undefined,
): Promise<readonly Objection[]> {
  const losses = []
  for (const { name, base } of hosts) {
    const before = typeof base === 'object' && base.isContained ? await layoutIn(base.id) : undefined
    if (before === undefined) continue
    for (const role of before.rolesOf(name).filter(one => !layout.rolesOf(name).includes(one))) {
      const added = layout
        .patternsOf(role)
        .find(one => !before.patternsOf(role).includes(one) && matchesNone(one, machines))
      if (added !== undefined)
        losses.push({ name, reason: `the role ${role}, whose new entry "${added}" matches no host` })
    }
  }
  return [...grouped(losses, ({ reason }) => reason)].map(([reason, same]) => ({
    severity: 'error',
    message: `${hostList(same)} would lose ${reason}`,
    hint: `correct the name in ${fleetFileName}; if it is a new machine, let it join first`,
  }))
}
