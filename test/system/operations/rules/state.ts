// Rules for the state that the fleet must reach after a step. Each function returns the current differences.
import type { Fleet } from '../fleet.js'
import {
  expectedKeys,
  expectedProblems,
  healthyInstances,
  localServices,
  members,
  running,
  type MachineState,
  type Model,
} from '../model.js'
import { withHosts, type Observer } from '../observer.js'

export function differences(source: string, found: readonly string[], expected: readonly string[]): string[] {
  const missing = expected.filter(word => !found.includes(word))
  const extra = found.filter((word, at) => !expected.includes(word) || found.indexOf(word) !== at)
  return [
    ...(missing.length > 0 ? [`${source} lacks ${missing.join(', ')}`] : []),
    ...(extra.length > 0 ? [`${source} wrongly has ${extra.join(', ')}`] : []),
  ]
}

export function observerOf(fleet: Fleet, host: string): Observer {
  const { observer, agent } = fleet.machine(host)
  if (observer === undefined || !agent.running) throw new Error(`the agent of ${host} has exited`)
  return observer
}

/**
 * Compares what the agents serve through each interface. Because this is polled, the interfaces that cost no request
 * come first, and the first one that differs on any agent ends the comparison.
 */
export async function agentDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  const hostsByAddress = new Map([...model.machines.keys()].map(name => [fleet.machine(name).host.address, name]))
  const instances = healthyInstances(model).map(instance => instance.label)
  const all = [...instances, ...expectedKeys(model)]
  type Words = readonly string[]
  const sources: [string, (host: string) => Words | Promise<Words>, (state: MachineState) => Words][] = [
    ['the watcher', host => observerOf(fleet, host).watched, () => all],
    ['the rendered file', host => fleet.machine(host).read('rendered').split(' ').slice(0, -1), () => all],
    ['the list of local services', host => readLocal(observerOf(fleet, host)), expectedLocal],
    ['DNS', host => observerOf(fleet, host).readDns(), () => instances],
    ['HTTP', host => observerOf(fleet, host).readHttp(), () => all],
  ]
  for (const [source, read, expected] of sources) {
    const compare = async (one: MachineState): Promise<string[]> =>
      differences(`${source} on ${one.host}`, withHosts(await read(one.host), hostsByAddress), expected(one))
    const found = (await Promise.all(running(model).map(compare))).flat()
    if (found.length > 0) return found
  }
  return nodeDifferences(fleet, model)
}

const expectedLocal = (state: MachineState): string[] =>
  [...localServices(state)].map(
    ([id, { name, port }]) => `${id} (${name}:${port}, ${state.failing.has(id) ? 'critical' : 'passing'})`,
  )

async function readLocal(observer: Observer): Promise<string[]> {
  const services = await observer.get<Record<string, { Service: string; Port: number }>>('/v1/agent/services')
  const checks = await observer.get<Record<string, { Status: string }>>('/v1/agent/checks')
  return Object.entries(services)
    .filter(([id]) => id !== 'base')
    .map(([id, { Service, Port }]) => `${id} (${Service}:${Port}, ${checks[`service:${id}`]?.Status})`)
}

async function nodeDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  const listed = await fleet.get<{ Name: string; Status: number }[]>('/v1/agent/members')
  const alive = listed.flatMap(({ Name, Status }) => (Status === 1 ? Name : []))
  const expected = running(model).map(({ node }) => node)
  // A machine that is off has a node if it has failed, and none if it has left.
  const off = members(model).flatMap(({ node, status }) => (status === 'off' ? node : []))
  const nodes = (await fleet.get<{ Node: string }[]>('/v1/catalog/nodes')).map(({ Node }) => Node)
  return [
    ...differences('the list of live members', alive, expected),
    ...differences(
      'the list of nodes',
      nodes.filter(node => !off.includes(node)),
      expected,
    ),
  ]
}

/** Every running server votes, and no other machine is in Raft. Autopilot may have removed a server that is off. */
export async function voterDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  type Raft = { Servers: { ID: string; Node: string; Address: string; Voter: boolean }[] }
  const idOf = (host: string): string => fleet.machine(host).read('data/node-id').trim()
  const off = members(model, 'server').flatMap(({ host, status }) => (status === 'off' ? idOf(host) : []))
  const { Servers } = await fleet.get<Raft>('/v1/operator/raft/configuration')
  const found = Servers.filter(({ ID }) => !off.includes(ID)).map(
    ({ ID, Node, Address, Voter }) => `the ${Voter ? 'voter' : 'learner'} ${Node} (${ID} at ${Address})`,
  )
  const expected = running(model, 'server').map(
    ({ host, node }) => `the voter ${node} (${idOf(host)} at ${fleet.machine(host).host.address}:8300)`,
  )
  return differences('Raft', found, expected)
}

export interface Problem {
  readonly Code: string
  readonly Severity: string
  readonly Cause: string
}

/**
 * A machine must report why it differs from its files, and must report no other error.
 * @param hasStatus whether the program has `muster status`, and reports overrides
 */
export async function problemDifferences(fleet: Fleet, model: Model, hasStatus: boolean): Promise<string[]> {
  const found: string[] = []
  for (const state of running(model)) {
    const problems = await observerOf(fleet, state.host).get<Problem[]>('/v1/agent/problems')
    const expected = expectedProblems(state).filter(({ code }) => hasStatus || code !== 'config-overridden')
    for (const { code, subject } of expected) {
      if (!problems.some(problem => problem.Code === code && JSON.stringify(problem).includes(subject)))
        found.push(`${state.host} lacks the problem ${code} for ${subject}`)
    }
    for (const { Code, Severity, Cause } of problems)
      if ((Severity === 'error' || Code === 'config-overridden') && !expected.some(({ code }) => code === Code))
        found.push(`${state.host} has the problem ${Code}: ${Cause}`)
  }
  return found
}
