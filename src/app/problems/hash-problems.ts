import type { HashDifference } from '../../cluster/index.js'
import type { Problem } from '../../lib/problem.js'
import type { ProblemSource } from './problem-list.js'

type Servers = HashDifference['suspects']

const hiddenName = 'a server'

/**
 * The servers whose etcd data differs from that of the others.
 * @param damaged this server, if an earlier comparison has shown that its data is damaged
 */
export const hashProblems =
  (current: () => HashDifference | undefined, damaged?: Servers[number]): ProblemSource =>
  ({ authorizer }) => {
    const { suspects = [], majority = [], voterCount = 0 } = current() ?? {}
    const namesOf = (servers: Servers): string =>
      servers.map(({ node }) => (authorizer.allows('node', 'read', node) ? node : hiddenName)).join(', ')
    const about = (servers: Servers): Pick<Problem, 'code' | 'subject' | 'visibility'> => ({
      code: 'etcd-data-differs',
      subject: namesOf(servers),
      visibility: () => ({
        requires: servers.map(({ node }) => ({ resource: 'node', name: node })),
        otherwise: hiddenName,
      }),
    })
    if (suspects.length > 0 && majority.length === 0 && damaged === undefined) {
      const cause = `the etcd data of these servers differs, and no majority shows which copy is damaged: ${namesOf(suspects)}`
      return [{ ...about(suspects), cause, remedy: suspects.length < voterCount ? breakTieRemedy : chooseCopyRemedy }]
    }
    const others = majority.length === 0 ? [] : suspects.filter(({ id }) => id !== damaged?.id)
    return [...(damaged ? [damaged] : []), ...others].map(suspect => {
      const name = namesOf([suspect])
      return {
        ...about([suspect]),
        cause: `the etcd data of ${name} differs from that of the majority, so it is probably damaged`,
        remedy: replaceCopyRemedy(name, name === hiddenName ? 'NODE_ID' : suspect.id),
      }
    })
  }

const replaceCopyRemedy = (name: string, id: string): string =>
  `while all servers run, run "muster operator raft remove-peer -id=${id}" on any of them (with ACLs, with a management token); ${name} then moves its data aside and copies that of the others. Then take a new snapshot, because those of ${name} may contain the damage`

const breakTieRemedy =
  'start the servers that are down, and upgrade those that run muster 0.7 or earlier; this problem then names the damaged server'

const chooseCopyRemedy =
  'choose a server whose data is right, for example by comparing the output of "muster kv export" on each. Stop all servers. On the chosen server, write ["ADDRESS:8300"] with its own Raft address to raft/peers.json in the data directory. Start that server, and then the others, which move their data aside and copy that of the chosen server'
