// Services and checks, reduced to the fields that the steps vary.
import type { CheckDefinition, ServiceDefinition } from '../../../src/config/index.js'

export const intervalMs = 10_000
export const timeoutMs = 5000
export const ttlMs = 30_000
export const reapAfterMs = 60_000

/** A polled check's kind and the port of its target, or `ttl`. */
export type Probe = `${'tcp' | 'http'}:${number}` | 'ttl'

export interface CheckSpec {
  readonly probe: Probe
  readonly id?: string | undefined
  /** Whether it has `deregister_critical_service_after`. */
  readonly reaps?: boolean | undefined
}

export interface StandaloneSpec extends CheckSpec {
  readonly id: string
  /** '' for a check of the node. */
  readonly service: string
}

export interface ServiceSpec {
  readonly id: string
  readonly name: string
  readonly port: number
  readonly checks: readonly CheckSpec[]
}

export interface Check {
  readonly id: string
  readonly service: string
  /** A {@link Probe}, `container` or `maintenance`. */
  readonly probe: string
  readonly reaps: boolean
}

export interface Service extends Omit<ServiceSpec, 'checks'> {
  readonly checks: readonly Check[]
}

export const checkOf = ({ id, service, probe, reaps = false }: StandaloneSpec): Check => ({ id, service, probe, reaps })

/** Numbers the checks that have no ID, as Consul does. */
export const serviceOf = (spec: ServiceSpec): Service => ({
  ...spec,
  checks: spec.checks.map((check, index) => {
    const id = check.id ?? `service:${spec.id}${spec.checks.length > 1 ? `:${index + 1}` : ''}`
    return checkOf({ ...check, id, service: spec.id })
  }),
})

export const markerOf = (service: string): Check => ({
  id: service === '' ? '_node_maintenance' : `_service_maintenance:${service}`,
  service,
  probe: 'maintenance',
  reaps: false,
})

export const probeOf = (kind: CheckDefinition['kind']): string =>
  kind.type + (/(?<=127\.0\.0\.1):\d+/.exec(JSON.stringify(kind))?.[0] ?? '')

export const kindOf = ({ probe }: Check): string => probe.replace(/:.*/, '')

export const isPolled = ({ probe }: Check): boolean => probe.includes(':')

export const readCheck = ({ id, serviceId, kind, deregisterCriticalServiceAfter }: CheckDefinition): Check => ({
  id,
  service: serviceId,
  probe: probeOf(kind),
  reaps: deregisterCriticalServiceAfter !== undefined,
})

export const readService = ({ id, name, port, checks }: ServiceDefinition): Service => ({
  id,
  name,
  port,
  checks: checks.map(readCheck),
})

/** A check runs as `ID@SERVICE` while another service has its ID. */
export const ownIdOf = ({ id }: Pick<Check, 'id'>): string => id.replace(/@.*/, '')

/** Identifies a service, or a check within its service. */
export const keyOf = (entry: Service | Check): string =>
  'port' in entry ? entry.id : `${ownIdOf(entry)}@${entry.service}`

export const byKey = <Entry extends Service | Check>(entries: Iterable<Entry>): Map<string, Entry> =>
  new Map([...entries].map(entry => [keyOf(entry), entry]))

/** Describes an entry, for comparisons and messages. A service's checks are left out. */
export function describe(entry: Check | Omit<Service, 'checks'> | undefined): string {
  if (entry === undefined) return 'nothing'
  if ('port' in entry) return `service ${entry.id} (${entry.name}:${entry.port})`
  return `check ${ownIdOf(entry)} (${entry.probe}${entry.reaps ? ', reaps' : ''}) of ${entry.service || 'the node'}`
}

export const describeWithChecks = (entry: Check | Service | undefined): string =>
  [entry, ...(entry !== undefined && 'checks' in entry ? entry.checks : [])].map(describe).join(', ')

export const byId = <Entry extends { readonly id: string }>(entries: readonly Entry[]): Map<string, Entry> =>
  new Map(entries.map(entry => [entry.id, entry]))

/** The keys of a check in a file, a label or a request. */
export function writtenCheck(check: CheckSpec | StandaloneSpec, idKey = 'id'): object {
  const [kind, port = ''] = check.probe.split(':')
  const target = kind === 'tcp' ? { tcp: `127.0.0.1:${port}` } : { http: `http://127.0.0.1:${port}/` }
  return {
    ...(check.id !== undefined && { [idKey]: check.id, name: check.id }),
    ...('service' in check && check.service !== '' && { service_id: check.service }),
    ...(kind === 'ttl' ? { ttl: `${ttlMs}ms` } : { ...target, interval: `${intervalMs}ms`, timeout: `${timeoutMs}ms` }),
    ...(check.reaps === true && { deregister_critical_service_after: `${reapAfterMs}ms` }),
  }
}

export const writtenService = (service: ServiceSpec, checkIdKey = 'id'): object => ({
  ...service,
  checks: service.checks.map(check => writtenCheck(check, checkIdKey)),
})
