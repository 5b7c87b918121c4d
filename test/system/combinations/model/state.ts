export type Status = 'passing' | 'warning' | 'critical'

/** `other-node` is an instance that the test writes to the catalog. */
export type Source = 'file' | 'label' | 'api' | 'other-node'

interface CheckBase {
  /** Identifies the check in the model, whatever its ID. The agent gets it as `notes`. */
  readonly key: string
  /** `short` is a generated ID too, but the application reports to `service:ID` whenever the manual allows that. */
  readonly idForm: 'explicit' | 'generated' | 'short'
  readonly isAdvisory: boolean
}

/** `http` and `tcp` have relative targets. `result` is what the application responds or reports while it is up. */
export type Check =
  | (CheckBase & { readonly kind: 'http' | 'ttl'; readonly result: Status })
  | (CheckBase & { readonly kind: 'tcp' })
  | (CheckBase & { readonly kind: 'alias'; readonly target: string; readonly node: string | undefined })

export interface Instance {
  readonly id: string
  readonly name: string
  readonly source: Source
  readonly address: string | undefined
  readonly lanAddress: string | undefined
  readonly wanAddress: string | undefined
  readonly port: number
  readonly priority: number
  readonly weights: { readonly passing: number; readonly warning: number }
  readonly checks: readonly Check[]
  readonly isUp: boolean
}

export interface DnsSettings {
  readonly onlyPassing: boolean
  /** By service name. A number is a percentage. */
  readonly serveCritical: Readonly<Record<string, true | number>>
  readonly weighted: Readonly<Record<string, true>>
}

/** A check that had a warning when a drain began. */
export interface Warning {
  readonly key: string
  readonly checkId: string
}

export interface State {
  readonly hasAcls: boolean
  readonly dns: DnsSettings
  readonly instances: readonly Instance[]
  /** By instance ID, or by `wholeNode`. */
  readonly drains: ReadonlyMap<string, readonly Warning[]>
}

export const wholeNode = 'node'
export const ownNode = { name: 'n1', address: '127.77.0.1' }
export const otherNode = { name: 'n2', address: '127.77.0.2' }

/** An alias points to an earlier name, so that aliases form no cycle. */
export const names = ['vault', 'db', 'web']

/** With ACLs, the token of the containers may neither read nor write this service. */
export const privateName = 'vault'

/** An ID is the name of the service and a number. */
export const isPrivateId = (id: string): boolean => id.startsWith(privateName)

export const defaultDns: DnsSettings = { onlyPassing: false, serveCritical: {}, weighted: {} }

export const findInstance = (state: State, id: string): Instance | undefined =>
  state.instances.find(instance => instance.id === id)

export const isLocal = (instance: Instance): boolean => instance.source !== 'other-node'

export const instancesOf = (state: State, name: string): Instance[] =>
  state.instances.filter(instance => instance.name === name)

export const decidingChecks = (instance: Instance): Check[] => instance.checks.filter(check => !check.isAdvisory)

export function untaggedAddress(instance: Instance): string {
  const node = isLocal(instance) ? ownNode : otherNode
  return instance.address ?? node.address
}

/** The address of the instance in an A answer. */
export const servedAddress = (instance: Instance): string => instance.lanAddress ?? untaggedAddress(instance)

export function checkId(instance: Instance, check: Check): string {
  if (check.idForm === 'explicit') return `${instance.id}-${check.key}`
  if (instance.checks.length === 1) return `service:${instance.id}`
  return `service:${instance.id}:${instance.checks.indexOf(check) + 1}`
}

/** The ID to which the application sends the reports of a TTL check. */
export function reportId(instance: Instance, check: Check): string {
  const isOnlyTtl = instance.checks.filter(({ kind }) => kind === 'ttl').length === 1
  return check.idForm === 'short' && isOnlyTtl ? `service:${instance.id}` : checkId(instance, check)
}
