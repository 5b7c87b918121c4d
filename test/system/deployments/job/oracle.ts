/** Compares what the job and the fleet have done with the model. */
import assert from 'node:assert'
import { managementToken, type Fleet } from './fleet.js'
import {
  decidingChecks,
  failingChecks,
  harmsOf,
  instancesOf,
  isDrained,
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
  server,
  serviceNames,
  type Definition,
  type Host,
  type NodeName,
} from './repository.js'
import type { Connection } from './ssh.js'
import type { Mishap, Outcome } from './steps.js'

export interface JobObservation {
  readonly expected: Outcome
  readonly mishap: Mishap | undefined
  readonly deployment: Deployment
  /** The hosts that had harm or an incomplete copy before the run. */
  readonly troubled: readonly Host[]
  /** Whether the run skips the server although its declared data changes. */
  readonly skipsData: boolean
  readonly result: JobResult
  readonly connections: readonly Connection[]
  /** The hosts whose REVISION file names the commit. */
  readonly reached: readonly Host[]
  readonly after: Deployed
}

export function jobViolations(observation: JobObservation): readonly string[] {
  const { mishap, deployment, result, connections, reached, after } = observation
  const violations: string[] = []
  const codes = rightCodes(observation)
  if (!codes.includes(result.code)) violations.push(`the exit code is ${result.code}, and not ${codes.join(' or ')}`)

  const skipped = mishap?.kind === 'skip' ? mishap.host : undefined
  const contacted = connections.map(({ host }) => host)
  if (skipped && contacted.includes(skipped)) violations.push('the skipped host was contacted')
  const copied = result.Hosts.filter(({ State }) => ['copied', 'failed', 'verified'].includes(State))
  const claimed = result.code === 0 ? hosts.filter(host => host !== skipped) : copied.map(({ Name }) => Name)
  const missed = claimed.filter(host => !reached.includes(host))
  if (missed.length > 0) violations.push(`the commit has not arrived on ${missed.join(', ')}`)
  // Only the hosts of one stage, whose copies all start at once, can follow a failed copy.
  const stage = result.Stages.find(names => names.some(host => host === failedHost(observation)))
  const later = stage && result.Stages.slice(result.Stages.indexOf(stage) + 1).flat()
  if (later?.some(host => contacted.includes(host))) violations.push('a stage has followed a failed copy')

  const lost = forbiddenLosses({ ...deployment, target: after }, allowingFlags(result))
  if (lost.length > 0) violations.push(`${lost.join(', ')} has left DNS, although nothing allows that`)

  const harmedHosts = (deployed: Deployed) =>
    new Set(
      harmsOf(deployed, deployment.conditions).flatMap(one => (one.isVerifiable && !one.isGlobal ? one.host : [])),
    )
  const harmed = harmedHosts(after)
  if (harmed.size > Math.max(1, harmedHosts(deployedBy(deployment.received)).size))
    violations.push(`the harm has spread to ${[...harmed].join(', ')}, each of which could verify it`)
  return violations
}

const allowingFlags = ({ command }: JobResult): readonly string[] => command.match(/(?<=-allow-removal=)\S+/g) ?? []

const failedHost = ({ mishap, connections }: JobObservation): Host | undefined =>
  mishap?.kind === 'failed copy' ? connections[mishap.connection - 1]?.host : undefined

function rightCodes(observation: JobObservation): readonly (number | null)[] {
  const { expected, mishap, deployment, troubled, skipsData, result, connections } = observation
  if (failedHost(observation) !== undefined) return [2]
  if (skipsData && result.Outcome === 'rejected') return [1]
  if (mishap?.kind === 'interrupt' && result.Outcome === 'interrupted') return [1]
  // The later connections hang, so the signal has arrived before the end.
  if (mishap?.kind === 'interrupt' && connections.length > mishap.connection) return [1]
  const isInvalid = (one: Definition) => 'defect' in one && /invalid|not read|syntax error/.test(one.defect ?? '')
  if (deployment.history.at(-1)?.repository.some(isInvalid)) return [1]
  // A host in trouble goes first, and must not give up a service before its new host has it.
  const atRisk = namesAtRisk(deployment).filter(name => !allowingFlags(result).includes(name))
  const isJustified = ({ Name, Hosts }: JobResult['LostNames'][number]) =>
    atRisk.some(name => `.${Name}`.endsWith(`.${name}`))
    || (Hosts.some(host => troubled.includes(host)) && result.output.includes('It moves to'))
  if (result.LostNames.length > 0 && result.LostNames.every(isJustified)) return [2]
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
      .filter(({ Node }) => !isUncertain(Node.Node, name))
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
    for (const host of hosts) {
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
