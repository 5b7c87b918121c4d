/** Compares what the job and the fleet have done with the model. */
import assert from 'node:assert'
import { managementToken, type Fleet } from './fleet.js'
import {
  decidingChecks,
  failingChecks,
  harmsOf,
  instancesOf,
  isDrained,
  keyOf,
  servedNames,
  tagsOf,
  uncertainIn,
  type Conditions,
  type Deployed,
} from './health.js'
import type { JobResult } from './job.js'
import { lookUp } from './lookups.js'
import { checkId, externalNode, hosts, server, serviceNames, type Host, type NodeName } from './repository.js'
import type { Outcome } from './steps.js'

export interface JobObservation {
  readonly expected: Outcome
  readonly result: JobResult
  /** The hosts whose REVISION file names the head. */
  readonly reached: readonly Host[]
  readonly before: Deployed
  readonly after: Deployed
  readonly conditions: Conditions
}

export function jobViolations({ expected, result, reached, before, after, conditions }: JobObservation): string[] {
  const violations: string[] = []
  if (expected === 'pass' && !result.hasPassed) violations.push('the job has failed for a harmless commit')
  if (expected === 'fail' && result.hasPassed) violations.push('the job has passed a harmful commit')
  const missed = (result.hasPassed ? hosts : result.contacted).filter(host => !reached.includes(host))
  if (missed.length > 0) violations.push(`the commit has not arrived on ${missed.join(', ')}`)

  const harmedHosts = (deployed: Deployed) =>
    new Set(harmsOf(deployed, conditions).flatMap(harm => (harm.isVerifiable && !harm.isGlobal ? harm.host : [])))
  const harmed = harmedHosts(after)
  // A host that gains a service must precede the harmed host that loses it. The manual warns of this conflict.
  const keysOf = (deployed: Deployed) => instancesOf(deployed).map(({ key }) => key)
  const earlier = harmedHosts(before)
  for (const { key, host, service } of instancesOf(after)) {
    const isMoved =
      !keysOf(before).includes(key) && [...earlier].some(from => keysOf(before).includes(keyOf(service.name, from)))
    if (isMoved && !earlier.has(host)) harmed.delete(host)
  }
  if (harmed.size > Math.max(1, earlier.size))
    violations.push(`the harm has spread to ${[...harmed].join(', ')}, each of which could verify it`)
  return violations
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
export async function assertSettled(fleet: Fleet, deployed: Deployed, conditions: Conditions): Promise<void> {
  const isUncertain = uncertainIn(deployed, conditions)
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
      assertSame(`the nodes of ${name} on ${host}`, actual, nodes)
    }
  }
}

const describe = (node: string, port: number, tags: readonly string[], checks: readonly string[], drained: boolean) =>
  [`${node}:${port}`, ...tags.toSorted(), ...checks.toSorted(), ...(drained ? ['drained'] : [])].join(', ')

function assertSame(subject: string, actual: readonly string[], expected: readonly string[]): void {
  const text = (items: readonly string[]) => `[${items.toSorted().join('; ')}]`
  assert.ok(text(actual) === text(expected), `${subject} are ${text(actual)}, but should be ${text(expected)}`)
}
