import type { LocalState } from '../../src/agent/local-state.js'
import type { EntryOrigin } from '../../src/agent/sources/source.js'
import type { CheckDefinition, ServiceDefinition } from '../../src/config/index.js'

/** A complete check definition: by default a TTL check of one hour. */
export const check = (id: string, over: Partial<CheckDefinition> = {}): CheckDefinition => ({
  id,
  name: id,
  notes: '',
  serviceId: '',
  token: '',
  status: 'critical',
  kind: { type: 'ttl', ttl: 3_600_000 },
  successBeforePassing: 0,
  failuresBeforeWarning: 0,
  failuresBeforeCritical: 0,
  outputMaxSize: 4096,
  written: {},
  ...over,
})

/** A complete service definition; its checks are bound to it. */
export const service = (id: string, over: Partial<ServiceDefinition> = {}): ServiceDefinition => ({
  id,
  name: id,
  kind: '',
  tags: [],
  address: '',
  taggedAddresses: null,
  meta: {},
  port: 0,
  socketPath: '',
  weights: { passing: 1, warning: 1 },
  enableTagOverride: false,
  token: '',
  ...over,
  checks: (over.checks ?? []).map(each => ({ ...each, serviceId: id })),
})

/** Puts a service into the local state with its checks, and removes those that only its previous definition had. */
export function putWithChecks(local: LocalState, definition: ServiceDefinition, origin: EntryOrigin): void {
  const before = local.registered(definition.id)?.checks ?? []
  local.putService(definition, origin)
  for (const { id } of before) if (!definition.checks.some(one => one.id === id)) local.removeCheck(id)
  for (const one of definition.checks) local.putCheck(one, origin)
}
