import type { Member, Membership } from '../../cluster/index.js'
import type { Problem } from '../../lib/problem.js'
import { count } from '../../lib/text/count.js'
import { buildOf, isOutdated, outdatedRemedy, previousRelease } from '../../version.js'
import type { ProblemSource } from './problem-list.js'

const maxNamed = 10

interface KnownAgent {
  readonly name: string
  /** The version that it last reported. */
  readonly build: string
}

/** The agents of this datacenter and the servers of the others, unless they have left. Servers come first. */
export function knownAgents(
  membership: Pick<Membership, 'members' | 'wanMembers'>,
  datacenter: string,
): readonly KnownAgent[] {
  const remote = membership.wanMembers().filter(({ tags }) => tags.dc !== datacenter)
  const members = [...membership.members(), ...remote].filter(({ status }) => status !== 'left')
  const isServer = ({ tags }: Member): number => Number(tags.role === 'consul')
  return members
    .sort((a, b) => isServer(b) - isServer(a))
    .map(({ name, tags }) => ({ name, build: buildOf(tags.build ?? '') }))
}

/**
 * The agents that are too old to share a cluster with this one.
 * @param agents the most important first
 */
export const outdatedProblems =
  (agents: () => readonly KnownAgent[]): ProblemSource =>
  ({ authorizer }) => {
    const outdated = agents().filter(({ build }) => isOutdated(build))
    const named = outdated.filter(({ name }) => authorizer.allows('node', 'read', name)).slice(0, maxNamed)
    const problems = named.map(({ name, build }): Problem => ({
      code: 'member-outdated',
      subject: name,
      cause: `it was last seen with muster ${build}, but this version works only with ${previousRelease} and later`,
      remedy: outdatedRemedy,
      visibility: () => ({ requires: [{ resource: 'node', name }], otherwise: 'an agent' }),
    }))
    const unnamed = outdated.length - named.length
    if (unnamed > 0)
      problems.push({
        code: 'member-outdated',
        subject: count(unnamed, named.length > 0 ? 'more agent' : 'agent'),
        cause: `"muster members" or "muster members -wan" lists a version before ${previousRelease}`,
        remedy: outdatedRemedy,
      })
    return problems
  }
