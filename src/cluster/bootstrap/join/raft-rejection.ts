// Decides who may be in Raft. Every path that adds, promotes or retains a member uses `raftRejection`.

import { memberAlive, type CatalogReads } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import type { ServerInfo } from '../../types.js'
import type { MemberContext } from '../member-context.js'
import { awaitedVoters } from '../raft/first-majority.js'

export interface RaftCandidate {
  readonly id: string
  /** Undefined if this server has had no contact with it. */
  readonly info: ServerInfo | undefined
  /** Only in the join request of a machine that `muster init` or `muster join` has set up. */
  readonly agentToken?: string | undefined
}

/** Returns why a server may not be in Raft: ACL_DENIED if it was removed or replaced, or its rejection as a member. */
export function raftRejection(state: CatalogReads, candidate: RaftCandidate): Error | undefined {
  const { id, info } = candidate
  const reason = removalReason(state, candidate)
  if (reason === undefined) return info && memberRejection(state, info)
  return new MusterError('ACL_DENIED', `server '${info?.name ?? id}' ${reason}`, {
    status: 403,
    hint:
      'to add it again, run "muster join" on it with a token from "muster join-token create -server". '
      + 'If another machine has its name, or if it ran "muster init", first stop its agent, empty its data directory, move any 10-init.json5 to your backups, and start it with an unused node_name',
  })
}

/** Like {@link raftRejection}, but first waits for the removals, which a server that has just started does not know. */
export async function currentRejection(
  context: Pick<MemberContext, 'catalog' | 'enrollmentBarrier' | 'record' | 'expect'>,
  candidate: RaftCandidate,
): Promise<Error | undefined> {
  // A cluster that is still bootstrapping has no catalog to wait for.
  if (awaitedVoters(context) !== undefined) return undefined
  await context.enrollmentBarrier?.()
  return context.catalog && raftRejection(context.catalog, candidate)
}

function removalReason(
  { enrollments, tokens }: CatalogReads,
  { id, info, agentToken }: RaftCandidate,
): string | undefined {
  const removed = 'was removed from this cluster with "muster remove"'
  const records = enrollments.allNamed(id)
  if (records.length > 0) return records.every(({ removeTime }) => removeTime !== undefined) ? removed : undefined
  // The ID is unknown if the machine was no longer a member at its removal, or has a new ID since.
  const byName = info && enrollments.get(info.name)
  if (byName === undefined || agentToken === undefined || tokens.withSecret(agentToken) !== undefined) return undefined
  return byName.removeTime === undefined ? 'was replaced by another machine with its name' : removed
}

/** A dry run of the server's first heartbeat. */
function memberRejection(state: CatalogReads, info: ServerInfo): Error | undefined {
  const countsAsAlive = (id: string): boolean => state.members.get(id)?.state === 'alive'
  const previous = state.members.get(info.id)?.info
  // A machine may change its name or its address during a restart. An agent that differs in both is a clone.
  const isClone =
    countsAsAlive(info.id) && previous?.address !== info.address && !sameName(previous?.name ?? '', info.name)
  const plan = memberAlive({ info, tags: {}, replaces: isClone ? undefined : previous, countsAsAlive })(state)
  return 'rejection' in plan ? plan.rejection : undefined
}
