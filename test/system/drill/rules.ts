import { clients, servers, type Expectations } from './expectations.js'
import type { Sample } from './observers.js'

/** One or two faults and the recovery from them. Times are in ms of `performance.now()`. */
export interface Round {
  readonly expected: Expectations
  readonly startedAt: number
  readonly endedAt: number
  /** Undefined if it never recovered. */
  readonly recoveredAt: number | undefined
  readonly samples: readonly Sample[]
  /** When each agent last started or resumed. */
  readonly upSince: ReadonlyMap<string, number>
  /** The nodes whose sessions were destroyed, and the destroyed sessions that exist again. */
  readonly lostSessions: readonly string[]
  readonly returnedSessions: readonly string[]
  /** How many changes of an address the servers have acknowledged. */
  readonly addressChanges: number
}

/** The limits of the rules, in ms. */
const limits = {
  /** A lease; with a server affected, also an election and the restart of all leases. */
  leave: 8500,
  leaveWithServer: 20_000,
  follow: 5000,
  /** How long an agent takes to notice that its data is old. */
  notice: 4000,
  respond: 1500,
  /** From the start of an agent after a reboot until its checks have passed. */
  firstChecks: 2000,
  recover: 15_000,
}

/** After a reboot, a node's instances are out of DNS until their checks have passed again. */
const awaitsChecks = (name: string, { end }: Sample, round: Round, slack: number): boolean =>
  round.expected.rebooted.includes(name) && Math.abs((round.upSince.get(name) ?? 0) - end) < limits.firstChecks + slack

const localAgents = [...servers, ...clients]
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

const missing = ({ nodes }: Sample, required: readonly string[]): readonly string[] =>
  nodes === undefined ? [] : required.filter(name => !nodes.includes(name))

/** How long a sample has lacked an acknowledged write, not counting the time in which its agent was stopped. */
const lagOf = ({ behind, start, agent }: Sample, upSince: Round['upSince']): number =>
  Math.max(0, start - Math.max(behind?.since ?? Infinity, upSince.get(agent) ?? 0))

const mustBeCurrent = ({ agent, behind }: Sample, { upToDate, upToDateRemote }: Expectations): boolean =>
  (behind?.counter === 'remote address' ? upToDateRemote : upToDate).includes(agent)

/** Whether a sample shows a deployment without any trace of a fault. */
export const isHealthy = (sample: Sample): boolean =>
  sample.error === undefined
  && sample.mismatch === undefined
  && missing(sample, localAgents).length === 0
  && lagOf(sample, new Map()) < 2000
  && (sample.age ?? 0) === 0

const wronglyLost = ({ lostSessions, expected }: Round): readonly string[] =>
  lostSessions.filter(name => expected.staying.includes(name) && !expected.rebooted.includes(name))

/** After a restart without a server, an agent has only what it persists. */
const mayFail = ({ agent, source }: Sample, { upSince, startedAt, expected }: Round): boolean =>
  (upSince.get(agent) ?? 0) > startedAt
  && ['cached read', 'prepared query', 'declared query', 'TTL update'].includes(source)
  && !expected.upToDate.includes(agent)

/** The names resolve to the agent's own instances, which go with its node. */
const mayMismatch = ({ agent, isLocal }: Sample, { expected }: Round): boolean =>
  isLocal && !expected.staying.includes(agent)

/**
 * Returns the violations of the five rules, each with its first example.
 * @param slack ms added to every limit, for the delays of a machine that runs all agents at once
 */
export function violationsOf(round: Round, slack: number): readonly string[] {
  const { expected, startedAt, endedAt, recoveredAt, samples, upSince } = round
  const found = new Map<string, { readonly example: string; count: number }>()
  for (const sample of samples) {
    const { agent, source, start, end, error, nodes, age } = sample
    const report = (rule: string, description: string): void => {
      const key = `${rule}: ${source} on ${agent}`
      const entry = found.get(key) ?? {
        example: `${description}, ${seconds(start - startedAt)} into the fault`,
        count: 0,
      }
      found.set(key, { ...entry, count: entry.count + 1 })
    }
    const leaveBy = startedAt + (expected.hasServerFault ? limits.leaveWithServer : limits.leave) + slack
    const required = expected.staying.filter(
      name => (start > leaveBy || !expected.readdressed.includes(name)) && !awaitsChecks(name, sample, round, slack),
    )
    const lag = lagOf(sample, upSince)
    const missingNodes = missing(sample, required)
    const isDuring = end < endedAt
    if (missingNodes.length > 0) report('R1', `lacks ${missingNodes.join()}`)
    if (sample.mismatch !== undefined && !mayMismatch(sample, round)) report('R1', sample.mismatch)
    const dead = expected.leaving.filter(name => nodes?.includes(name))
    if (isDuring && start > leaveBy && expected.upToDate.includes(agent) && dead.length > 0)
      report('R2', `still has ${dead.join()}`)
    if (isDuring && mustBeCurrent(sample, expected) && lag > limits.follow + slack)
      report('R2', `${seconds(lag)} behind`)
    const realAge = Math.max(lag, isDuring && expected.stale.includes(agent) ? start - startedAt : 0)
    if (age !== undefined && realAge - age > limits.notice + slack)
      report('R3', `states an age of ${seconds(age)} instead of ${seconds(realAge)}`)
    if (!sample.isLocal || mayFail(sample, round)) continue
    if (error !== undefined) report('R4', `fails with ${error}`)
    else if (end - start > limits.respond + slack) report('R4', `takes ${seconds(end - start)}`)
  }
  const recoveryMs = (recoveredAt ?? Infinity) - endedAt
  return [
    ...[...found].map(([key, { example, count }]) => `${key} ${example} (${count} times)`),
    ...wronglyLost(round).map(name => `R1: ${name} lost its session`),
    ...expected.rebooted.flatMap(name =>
      round.lostSessions.includes(name) ? [] : `R2: the session of ${name} survived`,
    ),
    ...round.returnedSessions.map(id => `R1: the destroyed session ${id} is back`),
    ...(recoveryMs > limits.recover + slack
      ? [
          `R5: the recovery takes ${seconds(recoveryMs)}; last: ${JSON.stringify(samples.findLast(one => !isHealthy(one)))}`,
        ]
      : []),
  ]
}

/** What a round cost the applications. */
export function costsOf(round: Round) {
  const { expected, startedAt, endedAt, recoveredAt, samples, upSince } = round
  const lookups = samples.filter(({ source }) => source === 'DNS')
  const watching = samples.filter(sample => sample.end < endedAt && mustBeCurrent(sample, expected))
  const listingDead = lookups.filter(
    ({ agent, nodes, end }) =>
      end < endedAt && expected.upToDate.includes(agent) && expected.leaving.some(name => nodes?.includes(name)),
  )
  return {
    /** Lookups on client agents that failed or lacked a healthy instance. */
    lookupsLost: lookups.filter(one => one.error !== undefined || missing(one, expected.staying).length > 0).length,
    lookups: lookups.length,
    /** The longest time for which an agent that could reach a working server lacked a change or listed a dead node. */
    staleMs: Math.max(
      0,
      ...watching.map(one => lagOf(one, upSince)),
      ...listingDead.map(({ start }) => start - startedAt),
    ),
    sessionsLost: wronglyLost(round).length,
    recoveryMs: (recoveredAt ?? Infinity) - endedAt,
  }
}
