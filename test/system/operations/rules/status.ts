// `muster status` must report what the model has, and nothing else.
import type { FleetStatus } from '../../../../src/model/fleet-status.js'
import type { Fleet } from '../fleet.js'
import {
  areRunningServersCurrent,
  expectedProblems,
  instances,
  isSameName,
  members,
  running,
  serviceNames,
  type Model,
} from '../model.js'
import { differences } from './state.js'

/** Warnings about the machine that runs the test, or about the recent past. The model knows neither. */
const undecidedWarnings = ['disk-nearly-full', 'checks-late', 'server-overloaded', 'request-flood', 'cluster-mismatch']

const count = (what: string, found: number, expected: number): string[] =>
  found === expected ? [] : [`muster status counts ${found} ${what} instead of ${expected}`]

const offNodes = (model: Model, role?: string): string[] =>
  members(model, role).flatMap(({ status, node }) => (status === 'off' ? node : []))

function falseAgents({ Agents, Servers }: FleetStatus, model: Model, voters: number): string[] {
  const agents = running(model)
  const servers = running(model, 'server')
  const unknown = Agents.Unknown.flatMap(({ Code, Nodes }) => Nodes.map(node => `${node} (${Code})`))
  // A client agent that is off has either failed or left.
  const failed = offNodes(model).flatMap(node => (Agents.Left.includes(node) ? [] : `${node} (failed)`))
  return [
    ...count('live agents', Agents.Alive, agents.length),
    ...count('reporting agents', Agents.Reporting, agents.length),
    ...count('failed agents', Agents.Failed, failed.length),
    ...count('differing agents', Agents.Differing, agents.filter(one => expectedProblems(one).length > 0).length),
    ...count('servers', Servers.Total, members(model, 'server').length),
    ...count('healthy servers', Servers.Healthy, servers.length),
    ...count('servers that may fail', Servers.FailureTolerance, servers.length - Math.floor(voters / 2) - 1),
    ...differences('the status of unknown agents', unknown, failed),
    ...differences(
      'the status of stopped agents',
      Agents.Left.filter(node => !offNodes(model).includes(node)),
      [],
    ),
    ...differences(
      'the status of unhealthy servers',
      Servers.Unhealthy.map(({ Node }) => Node),
      offNodes(model, 'server'),
    ),
  ]
}

function falseProblems({ Problems }: FleetStatus, model: Model): string[] {
  const mayServersDiffer = members(model, 'server').some(one => one.status === 'off' || one.invalid.size > 0)
  const undecided = [...undecidedWarnings, ...(mayServersDiffer ? ['declared-conflict'] : [])]
  const found = Problems.flatMap(({ Code, Nodes }) =>
    undecided.includes(Code) ? [] : Nodes.map(node => `${Code} on ${node}`),
  )
  const expected = running(model).flatMap(one => expectedProblems(one).map(({ code }) => `${code} on ${one.node}`))
  return differences('the status of problems', [...new Set(found)], expected)
}

function falseService({ Services }: FleetStatus, model: Model, name: string): string[] {
  const all = instances(model).filter(one => one.name === name && !one.obstacles.includes('definition'))
  const healthy = all.filter(({ obstacles }) => obstacles.length === 0).length
  const listed = Services.Affected.find(({ Name }) => isSameName(Name, name))
  if (listed === undefined) return healthy < all.length ? [`muster status lacks the unhealthy service ${name}`] : []
  const isAnyMachineOff = members(model).some(one => one.status === 'off')
  const inMaintenance = all.filter(({ obstacles }) => obstacles.some(one => one.endsWith('maintenance'))).length
  const unhealthyState = healthy === 0 ? 'down' : 'degraded'
  const state =
    healthy === all.length ? 'healthy' : healthy + inMaintenance === all.length ? 'maintenance' : unhealthyState
  // The catalog retains the instances that a failed machine has synced last.
  const states = isAnyMachineOff ? [unhealthyState, 'maintenance'] : [state]
  return [
    ...count(`healthy instances of ${name}`, listed.Healthy, healthy),
    ...(isAnyMachineOff ? [] : count(`instances of ${name}`, listed.Instances, all.length)),
    ...(states.includes(listed.State) ? [] : [`muster status wrongly reports ${name} as ${listed.State}`]),
  ]
}

/** A machine with a problem may still run an earlier revision. A server of the last release drops revisions. */
function falseRevisions({ Revisions = [] }: Partial<FleetStatus>, model: Model): string[] {
  return running(model).flatMap(one => {
    const found = Revisions.flatMap(({ Nodes, Revision }) => (Nodes.includes(one.node) ? Revision : []))
    if (found.length === 0 && !areRunningServersCurrent(model)) return []
    const expected = one.revision === undefined ? [] : [one.revision]
    return expectedProblems(one).length > 0
      ? []
      : differences(`the status of revisions on ${one.node}`, found, expected)
  })
}

function falseReports(status: FleetStatus, model: Model, voters: number): string[] {
  const { State, Agents, Services } = status
  const state = Agents.Failed + Agents.Differing + Services.Down > 0 ? 'failing' : 'ok'
  return [
    ...falseAgents(status, model, voters),
    ...falseProblems(status, model),
    ...serviceNames.flatMap(name => falseService(status, model, name)),
    ...falseRevisions(status, model),
    ...(State === state ? [] : [`muster status has the state ${State} instead of ${state}`]),
  ]
}

export async function statusDifferences(fleet: Fleet, model: Model): Promise<string[]> {
  const voters = await fleet.get<string[]>('/v1/status/peers')
  return falseReports(await fleet.get<FleetStatus>('/v1/status/fleet'), model, voters.length)
}
