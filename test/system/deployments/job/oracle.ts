/** Compares what the job and the fleet have done with the model. */
import assert from 'node:assert'
import { describeDrift, driftOf, type Drift, type HostFiles } from './drift.js'
import { managementToken, type Fleet } from './fleet.js'
import {
  decidingChecks,
  failingChecks,
  harmsOf,
  instancesOf,
  isDrained,
  keyOf,
  presentHosts,
  servedNames,
  tagsOf,
  uncertainIn,
  type Conditions,
  type Deployed,
} from './health.js'
import type { JobResult } from './job.js'
import { lookUp } from './lookups.js'
import { deployedBy, forbiddenLosses, namesAtRisk, type Deployment } from './removals.js'
import {
  checkId,
  externalNode,
  hosts,
  isInvalid,
  matches,
  server,
  serviceNames,
  type Host,
  type NodeName,
} from './repository.js'
import type { Connection } from './ssh.js'
import { stageViolations } from './stages.js'
import type { Mishap, Outcome } from './steps.js'

export interface JobObservation {
  readonly expected: Outcome
  readonly mishap: Mishap | undefined
  readonly deployment: Deployment
  /** Of the present hosts, before the run. */
  readonly files: readonly HostFiles[]
  /** The hosts that had harm, an incomplete copy or a pending restart before the run. */
  readonly troubled: readonly Host[]
  /** The hosts whose agents cannot run the commit without a restart. */
  readonly needRestart: readonly Host[]
  readonly skipped: readonly Host[]
  /** Whether the run skips the server although its declared data changes. */
  readonly skipsData: boolean
  readonly result: JobResult
  readonly connections: readonly Connection[]
  /** The hosts that have exactly the commit's files, and its ID in their REVISION file. */
  readonly reached: readonly Host[]
  readonly after: Deployed
}

export function jobViolations(observation: JobObservation): readonly string[] {
  const { deployment, result, after } = observation
  const violations: string[] = []
  const codes = rightCodes(observation)
  if (!codes.includes(result.code)) violations.push(`the exit code is ${result.code}, and not ${codes.join(' or ')}`)

  const lost = forbiddenLosses({ ...deployment, target: after }, flagValues(result, 'allow-removal'))
  if (lost.length > 0) violations.push(`${lost.join(', ')} has left DNS, although nothing allows that`)

  const harmedHosts = (deployed: Deployed) =>
    new Set(
      harmsOf(deployed, deployment.conditions).flatMap(one => (one.isVerifiable && !one.isGlobal ? one.host : [])),
    )
  const harmed = harmedHosts(after)
  if (harmed.size > Math.max(1, harmedHosts(deployedBy(deployment.received)).size))
    violations.push(`the harm has spread to ${[...harmed].join(', ')}, each of which could verify it`)
  const rules = [copyViolations, driftViolations, restartViolations, orderViolations]
  return [...violations, ...rules.flatMap(rule => rule(observation))]
}

/** The hosts to which the run is to deploy. */
const selectedHosts = ({ files, skipped }: JobObservation): readonly Host[] =>
  files.map(({ host }) => host).filter(host => !skipped.includes(host))

function copyViolations(observation: JobObservation): readonly string[] {
  const { mishap, result, connections, reached } = observation
  const violations: string[] = []
  const mustNotCopy = mishap?.kind === 'dry run' || ['rejected', 'drift'].includes(result.Outcome)
  const allowed = mustNotCopy ? [] : selectedHosts(observation)
  const others = new Set(connections.map(({ host }) => host).filter(host => !allowed.includes(host)))
  if (others.size > 0) violations.push(`${[...others].join(', ')} should not have been contacted`)
  const copied = result.Hosts.filter(({ State }) => ['copied', 'failed', 'needs-restart', 'verified'].includes(State))
  const claimed = result.code === 0 ? allowed : copied.map(({ Name }) => Name)
  const missed = claimed.filter(host => !reached.includes(host))
  if (missed.length > 0) violations.push(`the commit has not arrived on ${missed.join(', ')}`)
  return violations
}

/** The drift that stops the run. */
function blockingDrift(observation: JobObservation): readonly Drift[] {
  const consent = flagValues(observation.result, 'overwrite')
  const selected = observation.files.filter(({ host }) => selectedHosts(observation).includes(host))
  return selected.filter(({ host }) => !matches(consent, host)).flatMap(driftOf)
}

function driftViolations(observation: JobObservation): readonly string[] {
  const { result, connections } = observation
  const expected = describeDrift(blockingDrift(observation))
  if (result.Outcome !== 'drift')
    return expected !== '[]' && connections.length > 0 ? [`it has copied without consent, despite ${expected}`] : []
  const consent = flagValues(result, 'overwrite')
  const listed = describeDrift((result.Drift ?? []).filter(({ Host }) => !matches(consent, Host)))
  return listed === expected && expected !== '[]'
    ? []
    : [`it has stopped for the drift ${listed}, but the drift is ${expected}`]
}

const mayRestart = ({ command }: JobResult): boolean => / '?-restart/.test(command)

function restartViolations(observation: JobObservation): readonly string[] {
  const { expected, mishap, needRestart, result, connections } = observation
  const violations: string[] = []
  const restarted = connections.filter(({ isRestart }) => isRestart).map(({ host }) => host)
  const waiting = result.Hosts.filter(({ State }) => State === 'needs-restart').map(({ Name }) => Name)
  const verified = result.Hosts.filter(({ State }) => State === 'verified').map(({ Name }) => Name)
  for (const host of hosts) {
    const count = restarted.filter(one => one === host).length
    const isNeeded = needRestart.includes(host)
    if (count > (isNeeded && mayRestart(result) ? 1 : 0)) violations.push(`${host} was restarted ${count} times`)
    if (!isNeeded && waiting.includes(host)) violations.push(`${host} is said to need a restart`)
    if (isNeeded && count === 0 && verified.includes(host)) violations.push(`${host} is verified without its restart`)
  }
  const awaitsRestart = mishap?.kind === 'no flags' && observation.reached.some(host => needRestart.includes(host))
  const isReported = result.Outcome === 'needs-restart' && waiting.length > 0
  if (expected === 'pass' && awaitsRestart && connections.length > 0 && !isReported)
    violations.push('it has not reported that a restart is needed')
  return violations
}

function orderViolations(observation: JobObservation): readonly string[] {
  const { mishap, deployment, files, troubled, result, connections } = observation
  const { target, conditions } = deployment
  const stageOf = (host: Host | undefined): number => result.Stages.findIndex(stage => stage.some(one => one === host))
  const order = connections.map(({ host }) => stageOf(host))
  if (order.some((stage, at) => stage < (order[at - 1] ?? 0))) return ['the copies have not followed the listed stages']
  const lastStage = order.at(-1) ?? -1
  if (failedHost(observation) !== undefined && lastStage > stageOf(failedHost(observation)))
    return ['a stage has followed a failed copy']
  if (mishap?.kind === 'dry run')
    return stageViolations({ files, troubled, stages: result.Stages, canVerify: () => true })
  // A drained instance runs its checks too, so it verifies a change if they succeed.
  const failing = instancesOf(target).filter(one => failingChecks(one, conditions).length > 0)
  const isHarmed = uncertainIn(target, conditions)
  const canVerify = (host: Host, service: string): boolean =>
    !isHarmed(host, service) && !failing.some(({ key }) => key === keyOf(service, host))
  return stageViolations({ files, troubled, stages: result.Stages.slice(0, lastStage + 1), canVerify })
}

/** A printed command may quote a flag or its value. */
const flagValues = ({ command }: JobResult, flag: string): readonly string[] =>
  command.replaceAll("'", '').match(new RegExp(`(?<= -${flag}=)\\S+`, 'g')) ?? []

const failedHost = ({ mishap, connections }: JobObservation): Host | undefined =>
  mishap?.kind === 'failed copy' ? connections[mishap.connection - 1]?.host : undefined

function rightCodes(observation: JobObservation): readonly (number | null)[] {
  const { expected, mishap, deployment, troubled, needRestart, skipsData, result, connections } = observation
  if (failedHost(observation) !== undefined) return [2]
  if (skipsData && result.Outcome === 'rejected') return [1]
  if (mishap?.kind === 'interrupt' && result.Outcome === 'interrupted') return [1]
  // The later connections hang, so the signal has arrived before the end.
  if (mishap?.kind === 'interrupt' && connections.length > mishap.connection) return [1]
  if (isInvalid(deployment.history.at(-1)?.repository ?? [])) return [1]
  if (blockingDrift(observation).length > 0) return [2]
  // A host in trouble goes first, and must not give up a service before its new host has it.
  const atRisk = namesAtRisk(deployment).filter(name => !flagValues(result, 'allow-removal').includes(name))
  const isJustified = ({ Name, Hosts }: JobResult['LostNames'][number]) =>
    atRisk.some(name => `.${Name}`.endsWith(`.${name}`))
    || (Hosts.some(host => troubled.includes(host)) && result.output.includes('It moves to'))
  if (result.LostNames.length > 0 && result.LostNames.every(isJustified)) return [2]
  if (mishap?.kind === 'dry run') return [0]
  if (!mayRestart(result) && selectedHosts(observation).some(host => needRestart.includes(host))) return [2]
  if (expected === 'pass') return [0]
  return expected === 'fail' && mishap?.kind !== 'skip' ? [2] : [0, 2]
}

interface HealthEntry {
  readonly Node: { readonly Node: NodeName }
  readonly Service: { readonly Port: number; readonly Tags: readonly string[] }
  readonly Checks: readonly { readonly CheckID: string; readonly ServiceID: string; readonly Status: string }[]
}

/**
 * Throws unless the catalog and the DNS of every agent match the model. The next step starts only then, so a failure
 * that precedes a commit is also known to the agents.
 */
export async function assertSettled(
  fleet: Fleet,
  deployed: Deployed,
  conditions: Conditions,
  lingering: readonly Deployed[],
): Promise<void> {
  const tests = [deployed, ...lingering].map(state => uncertainIn(state, conditions))
  const isUncertain = (node: NodeName, service: string): boolean => tests.some(test => test(node, service))
  for (const name of serviceNames) {
    const entries = await fleet.agent(server).get<HealthEntry[]>(`/v1/health/service/${name}?token=${managementToken}`)
    const actual = entries
      .filter(({ Node }) => !isUncertain(Node.Node, name) && !conditions.absent.some(host => host === Node.Node))
      .map(({ Node, Service, Checks }) => {
        const own = Checks.filter(({ ServiceID, CheckID }) => ServiceID !== '' && !CheckID.includes('_maintenance'))
        const isInMaintenance = Checks.some(({ CheckID }) => CheckID.includes('_maintenance'))
        const statuses = own.map(({ CheckID, Status }) => `${CheckID} ${Status}`)
        return describe(Node.Node, Service.Port, Service.Tags, statuses, isInMaintenance)
      })
    const expected = instancesOf(deployed)
      .filter(({ node, service }) => service.name === name && !isUncertain(node, name))
      .map(instance => {
        const { node, service } = instance
        const failing = failingChecks(instance, conditions)
        const statuses = decidingChecks(service).map(
          check => `${checkId(service, check)} ${failing.includes(check) ? 'critical' : 'passing'}`,
        )
        return describe(node, service.port, tagsOf(instance, conditions), statuses, isDrained(instance, conditions))
      })
    assertSame(`the instances of ${name}`, actual, expected)
  }

  for (const [name, nodes] of servedNames(deployed, conditions)) {
    const service = name.split('.').at(-3) ?? ''
    const certain = ([...hosts, externalNode] as const).filter(node => !isUncertain(node, service))
    for (const host of presentHosts(conditions)) {
      const { addresses } = await lookUp(fleet, host, name)
      const actual = certain.filter(node => addresses.includes(fleet.addressOf(node)))
      assertSame(
        `the nodes of ${name} on ${host}`,
        actual,
        nodes.filter(node => certain.includes(node)),
      )
    }
  }
}

const describe = (node: string, port: number, tags: readonly string[], checks: readonly string[], drained: boolean) =>
  [`${node}:${port}`, ...tags.toSorted(), ...checks.toSorted(), ...(drained ? ['drained'] : [])].join(', ')

function assertSame(subject: string, actual: readonly string[], expected: readonly string[]): void {
  const text = (items: readonly string[]) => `[${items.toSorted().join('; ')}]`
  assert.ok(text(actual) === text(expected), `${subject} are ${text(actual)}, but should be ${text(expected)}`)
}
