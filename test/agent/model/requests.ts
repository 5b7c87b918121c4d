import type { Agent } from '../../../src/agent/index.js'
import { checkFromApi, serviceFromApi } from '../../../src/config/index.js'
import type { Disk } from './disk.js'
import { find } from './edits.js'
import { checkOf, markerOf, ownIdOf, serviceOf, writtenCheck, writtenService, type ServiceSpec } from './entries.js'
import { checksOf, hasService, type Request, type Snapshot } from './snapshot.js'
import type { RequestStep } from './steps.js'

const limits = { checkOutputMaxSize: 4096 }

/** The API spells its keys without underscores. */
const asRequest = (written: object): unknown => JSON.parse(JSON.stringify(written).replaceAll('_', ''))

type Sent = readonly [Request, Promise<unknown>]

/** Sends a step's request. Returns undefined if the service or check that it needs does not exist. */
export function sendRequest(agent: Agent, disk: Disk, now: Snapshot, step: RequestStep): Sent | undefined {
  switch (step.do) {
    case 'register':
      return register(agent, step.service, step.replaceChecks)
    case 'register-as-declared': {
      const entry = find(disk, step.id)?.entry
      if (entry === undefined || !('checks' in entry)) return undefined
      return register(agent, step.withChecks ? entry : { ...entry, checks: [] }, step.replaceChecks)
    }
    case 'deregister':
      return now.services.has(step.id) ? [step, agent.deregisterService(step.id)] : undefined
    case 'register-check': {
      if (!hasService(now, step.check.service)) return undefined
      const definition = checkFromApi(
        asRequest(writtenCheck(step.check)),
        limits,
        step.check.service === '' ? '' : 'client',
      )
      return [{ do: step.do, check: checkOf(step.check) }, agent.registerCheck(definition)]
    }
    case 'deregister-check':
    case 'pass-ttl': {
      const checks = [...now.checks.values()].filter(({ probe }) => step.do !== 'pass-ttl' || probe === 'ttl')
      const id = checks.map(check => check.id).sort()[step.nth % checks.length]
      if (id === undefined) return undefined
      return [
        { do: step.do, id },
        step.do === 'pass-ttl' ? agent.reportTtl(id, 'passing', 'reported') : agent.deregisterCheck(id),
      ]
    }
    case 'maintenance': {
      if (!hasService(now, step.id)) return undefined
      const check = markerOf(step.id)
      const response = agent.setMaintenance(step.id === '' ? undefined : step.id, step.on, '')
      return [step.on ? { do: 'register-check', check } : { do: 'deregister-check', id: check.id }, response]
    }
  }
}

function register(agent: Agent, service: ServiceSpec, replaceChecks = false): Sent {
  const definition = serviceFromApi(asRequest(writtenService(service, 'CheckID')), limits, 'client')
  const response = agent.registerService({ definition, replaceExistingChecks: replaceChecks })
  return [{ do: 'register', service: serviceOf(service), replaceChecks }, response]
}

/** Whether `reject_api_overrides` is on, and the request concerns an entry of a file. */
export function mayBeRejected(request: Request, now: Snapshot): boolean {
  const isDeclared = ({ id }: { readonly id: string }) =>
    now.declared.services.has(id) || now.declared.checks.has(ownIdOf({ id }))
  if (!now.rejectsOverrides || request.do === 'pass-ttl') return false
  if (request.do === 'register-check') return isDeclared(request.check)
  if (request.do !== 'register') return isDeclared(request)
  const { service, replaceChecks } = request
  return [service, ...service.checks, ...(replaceChecks ? checksOf(now, service.id) : [])].some(isDeclared)
}
