import type { HashDifference } from '../../cluster/index.js'
import type { Problem } from '../../lib/problem.js'
import type { ProblemSource } from './problem-list.js'

type Servers = HashDifference['suspects']

const hiddenName = 'a server'

/** The servers whose etcd data differs from that of the others. */
export const hashProblems =
  (current: () => HashDifference | undefined): ProblemSource =>
  ({ authorizer }) => {
    const difference = current()
    if (difference === undefined) return []
    const { suspects, majority, voterCount } = difference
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
    if (majority.length === 0) {
      const cause = `the etcd data of these servers differs, and no majority shows which copy is damaged: ${namesOf(suspects)}`
      return [{ ...about(suspects), cause, remedy: suspects.length < voterCount ? breakTieRemedy : chooseCopyRemedy }]
    }
    return suspects.map(suspect => {
      const name = namesOf([suspect])
      return {
        ...about([suspect]),
        cause: `the etcd data of ${name} differs from that of the majority (${namesOf(majority)}), so it is probably damaged, and ${name} may serve wrong values`,
        remedy: replaceCopyRemedy(name, name === hiddenName ? 'NODE_ID' : suspect.id),
      }
    })
  }

/** The operator must not just remove the data: the first server of a cluster would start as an empty single server. */
const replaceCopyRemedy = (name: string, id: string): string =>
  `while the other servers run, stop the agent on ${name}, run "muster operator raft remove-peer -id=${id}" on another server (with ACLs, with a management token), and start the agent again; it then moves its data aside and copies that of the others. Then take a new snapshot, because those of ${name} may contain the damage`

const breakTieRemedy =
  'start the servers that are down, and upgrade those that run muster 0.7 or earlier; this problem then names the damaged server'

const chooseCopyRemedy =
  'choose a server whose data is right, for example by comparing the output of "muster kv export" on each. Stop all servers. On the chosen server, write ["ADDRESS:8300"] with its own Raft address to raft/peers.json in the data directory. Start that server, and then the others, which move their data aside and copy that of the chosen server'
