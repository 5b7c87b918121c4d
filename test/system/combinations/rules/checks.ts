import type { Clients } from '../machine/clients.js'
import { outputOf, reportedStatus } from '../machine/definitions.js'
import { checkStatus } from '../model/health.js'
import { checkId, decidingChecks, isLocal, reportId, wholeNode, type State } from '../model/state.js'
import { requireSame, Violation } from './violation.js'

export interface ListedCheck {
  readonly CheckID: string
  readonly ServiceID: string
  readonly Status: string
  readonly Notes: string
  readonly Output: string
  readonly Advisory?: boolean
}

interface ListedService {
  readonly ID: string
  readonly Port: number
  readonly Priority?: number
}

export const maintenanceId = (target: string): string =>
  target === wholeNode ? '_node_maintenance' : `_service_maintenance:${target}`

export const agentChecks = async (clients: Clients, token?: string): Promise<ListedCheck[]> =>
  Object.values(await clients.get<Record<string, ListedCheck>>('/v1/agent/checks', token))

/** The agent runs the declared services, and each check under its documented ID. */
export async function requireDeclared(clients: Clients, state: State): Promise<void> {
  const local = state.instances.filter(isLocal)
  const services = Object.values(await clients.get<Record<string, ListedService>>('/v1/agent/services'))
  requireSame(
    'declared',
    'services',
    services.map(({ ID, Port, Priority = 1 }) => `${ID} port ${Port} priority ${Priority}`),
    local.map(({ id, port, priority }) => `${id} port ${port} priority ${priority}`),
  )
  const checks = (await agentChecks(clients)).filter(({ CheckID }) => !CheckID.startsWith('_'))
  requireSame(
    'declared',
    'checks',
    checks.map(({ CheckID, Notes, Advisory = false }) => `${CheckID} is ${Notes}, advisory ${Advisory}`),
    local.flatMap(instance =>
      instance.checks.map(check => `${checkId(instance, check)} is ${check.key}, advisory ${check.isAdvisory}`),
    ),
  )
}

/** Sends a report to each TTL check, as the applications do. The agent must accept every report. */
export async function sendReports(clients: Clients, state: State): Promise<void> {
  for (const instance of state.instances.filter(isLocal)) {
    for (const check of instance.checks.filter(({ kind }) => kind === 'ttl')) {
      const id = reportId(instance, check)
      const report = { Status: reportedStatus(instance, check), Output: outputOf(instance) }
      const { status, body } = await clients.request('PUT', `/v1/agent/check/update/${id}`, report)
      if (status !== 200) throw new Violation('reports', `a report to ${id} has got ${status}: ${body}`)
    }
  }
}

const statusLine = ({ CheckID, Status }: ListedCheck): string => `${CheckID} ${Status}`

function maintenanceLines(state: State): string[] {
  const targets = [wholeNode, ...state.instances.map(({ id }) => id)]
  return targets.filter(target => state.drains.has(target)).map(target => `${maintenanceId(target)} critical`)
}

export async function requireStatuses(clients: Clients, state: State): Promise<void> {
  const expected = state.instances
    .filter(isLocal)
    .flatMap(instance =>
      instance.checks.map(check => `${checkId(instance, check)} ${checkStatus(state, instance, check)}`),
    )
  const found = (await agentChecks(clients)).map(statusLine)
  requireSame('status', 'checks of the agent', found, [...expected, ...maintenanceLines(state)])
}

/** The catalog has every check that decides about traffic, and no advisory check. Failing open changes no status. */
export async function requireCatalog(clients: Clients, state: State): Promise<void> {
  const expected = state.instances.flatMap(instance =>
    decidingChecks(instance).map(check => `${checkId(instance, check)} ${checkStatus(state, instance, check)}`),
  )
  const listed = await clients.get<ListedCheck[]>('/v1/health/state/any')
  const found = listed.filter(({ CheckID }) => CheckID !== 'serfHealth').map(statusLine)
  requireSame('catalog', 'checks of the catalog', found, [...expected, ...maintenanceLines(state)])
}
