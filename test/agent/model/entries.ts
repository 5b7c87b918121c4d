// Services and checks, reduced to the fields that the steps vary.
import type { CheckDefinition, ServiceDefinition } from '../../../src/config/index.js'

export const intervalMs = 10_000
export const timeoutMs = 5000
export const ttlMs = 30_000
export const reapAfterMs = 60_000

/** The value of `failures_before_critical` and `success_before_passing`, for a check that has them. */
export const threshold = 2
export const otherNode = 'n2'

/** A polled check's kind and the port of its target, `ttl`, or an alias of a service or of the other node. */
export type Probe = `${'tcp' | 'http' | 'script'}:${number}` | 'ttl' | `alias-${string}`

/** What a check may have besides its target. */
export type Option = 'thresholds' | 'starts-passing' | 'advisory'

export interface CheckSpec {
  readonly probe: Probe
  readonly id?: string | undefined
  /** Whether it has `deregister_critical_service_after`. */
  readonly reaps?: boolean | undefined
  readonly option?: Option | undefined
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
  readonly option?: Option | undefined
}

export interface Service extends Omit<ServiceSpec, 'checks'> {
  readonly checks: readonly Check[]
}

export const checkOf = ({ id, service, probe, reaps = false, option }: StandaloneSpec): Check => ({
  id,
  service,
  probe,
  reaps,
  option,
})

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
  kind.type === 'alias'
    ? `alias-${kind.node || kind.service}`
    : kind.type + (/(?<=127\.0\.0\.1):\d+/.exec(JSON.stringify(kind))?.[0] ?? '')

export const kindOf = ({ probe }: Check): string => probe.replace(/[:-].*/, '')

export const isPolled = ({ probe }: Check): boolean => probe.includes(':')

export const readCheck = (check: CheckDefinition): Check => ({
  id: check.id,
  service: check.serviceId,
  probe: probeOf(check.kind),
  reaps: check.deregisterCriticalServiceAfter !== undefined,
  option: optionOf(check),
})

function optionOf({ advisory, failuresBeforeCritical, status, kind }: CheckDefinition): Option | undefined {
  if (advisory) return 'advisory'
  if (failuresBeforeCritical > 0) return 'thresholds'
  return status === 'passing' && kind.type !== 'container' ? 'starts-passing' : undefined
}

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
  const details = [entry.probe, entry.reaps ? 'reaps' : [], entry.option ?? []].flat()
  return `check ${ownIdOf(entry)} (${details.join(', ')}) of ${entry.service || 'the node'}`
}

export const describeWithChecks = (entry: Check | Service | undefined): string =>
  [entry, ...(entry !== undefined && 'checks' in entry ? entry.checks : [])].map(describe).join(', ')

/** Whether a registration equals a declaration. The initial status makes no difference. */
export const isEqual = (a: Check | Service | undefined, b: Check | Service | undefined): boolean =>
  describe(a).replace(', starts-passing', '') === describe(b).replace(', starts-passing', '')

export const byId = <Entry extends { readonly id: string }>(entries: readonly Entry[]): Map<string, Entry> =>
  new Map(entries.map(entry => [entry.id, entry]))

const optionKeys = {
  'thresholds': { failures_before_critical: threshold, success_before_passing: threshold },
  'starts-passing': { status: 'passing' },
  'advisory': { advisory: true },
}

function targetKeys(probe: Probe): object {
  const [kind, target = ''] = probe.split(/[:-]/)
  if (kind === 'ttl') return { ttl: `${ttlMs}ms` }
  if (kind === 'alias') return target === otherNode ? { alias_node: target } : { alias_service: target }
  const times = { interval: `${intervalMs}ms`, timeout: `${timeoutMs}ms` }
  if (kind === 'script') return { ...times, args: ['probe', `127.0.0.1:${target}`] }
  return { ...times, ...(kind === 'tcp' ? { tcp: `127.0.0.1:${target}` } : { http: `http://127.0.0.1:${target}/` }) }
}

/** The keys of a check in a file or a label. */
export function writtenCheck(check: CheckSpec | StandaloneSpec, idKey = 'id'): object {
  return {
    ...(check.id !== undefined && { [idKey]: check.id, name: check.id }),
    ...('service' in check && check.service !== '' && { service_id: check.service }),
    ...targetKeys(check.probe),
    ...(check.option && optionKeys[check.option]),
    ...(check.reaps === true && { deregister_critical_service_after: `${reapAfterMs}ms` }),
  }
}

export const writtenService = (service: ServiceSpec, checkIdKey = 'id'): object => ({
  ...service,
  checks: service.checks.map(check => writtenCheck(check, checkIdKey)),
})
