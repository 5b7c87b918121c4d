import { applyStatusReport } from '../../catalog/index.js'
import { errorMessage } from '../../lib/errors.js'
import type { StatusReport } from '../../model/catalog/status-report.js'
import type { ServerInfo } from '../types.js'
import type { MemberLists } from './member-lists.js'
import { Investigator, type InvestigatorDeps } from './probes/investigator.js'
import type { MembershipOptions } from './types.js'

/** Returns the function that probes members whose leases have expired, to find out whether they are really dead. */
export function openInvestigator(
  options: MembershipOptions,
  lists: MemberLists,
  { agents, overload }: Pick<InvestigatorDeps, 'agents' | 'overload'>,
): Investigator['investigate'] {
  const { calls, self, catalog, hostResponds, clock, log } = options
  if (calls === undefined) return members => Promise.resolve(members.map(() => 'dead'))
  const { server, client, agentRpc = client } = calls
  const otherServers = (): readonly ServerInfo[] =>
    lists.servers().flatMap(({ info, status }) => (status === 'alive' && info.id !== self().id ? info : []))
  // The next probe brings a new report.
  const onStatusReport = (id: string, report: StatusReport): void => {
    catalog
      .execute(applyStatusReport(id, report, clock.now()), {
        reason: 'its agent reported this in response to a probe',
      })
      .catch((error: unknown) => {
        log.debug('failed to apply the status report of a member', { id, error: errorMessage(error) })
      })
  }
  const local = { catalog, agents, overload, onStatusReport }
  const investigator = new Investigator({ ...local, otherServers, client, agentRpc, hostResponds, clock })
  investigator.register(server)
  return (members, recentMs) => investigator.investigate(members, recentMs)
}
