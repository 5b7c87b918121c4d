/** A service instance with no critical checks. */
export interface Instance {
  readonly id: string
  readonly service: string
  readonly node: string
  /** The service address, or the node address if it has none. */
  readonly address: string
  readonly port: number
  /** Named ports, if the service has any. */
  readonly ports?: Readonly<Record<string, number>>
  /** Lower wins. Absent if it is the default, 1. */
  readonly priority?: number
  readonly tags: readonly string[]
  readonly meta: Readonly<Record<string, string>>
  readonly status: 'passing' | 'warning'
  /** Load balancing weight for the current status. */
  readonly weight: number
}

/** The fields used from an entry of `GET /v1/health/service/NAME`. */
export interface HealthEntry {
  readonly Node: { readonly Node: string; readonly Address: string }
  readonly Service: {
    readonly ID: string
    readonly Service: string
    readonly Address: string
    readonly Port?: number
    readonly Ports?: readonly { readonly Name: string; readonly Port: number }[] | null
    readonly Priority?: number
    readonly Tags: readonly string[] | null
    readonly Meta: Readonly<Record<string, string>> | null
    readonly Weights?: { readonly Passing: number; readonly Warning: number }
  }
  readonly Checks: readonly { readonly Status: string }[]
}

/** Returns the instances that have no critical check, as DNS does. */
export function usable(entries: readonly HealthEntry[]): Instance[] {
  return entries.filter(({ Checks }) => !Checks.some(({ Status }) => Status === 'critical')).map(toInstance)
}

function toInstance({ Node, Service, Checks }: HealthEntry): Instance {
  const passing = Checks.every(({ Status }) => Status === 'passing')
  const { Passing, Warning } = Service.Weights ?? { Passing: 1, Warning: 1 }
  return {
    id: Service.ID,
    service: Service.Service,
    node: Node.Node,
    address: Service.Address === '' ? Node.Address : Service.Address,
    port: Service.Port ?? 0,
    ...(Service.Ports && { ports: Object.fromEntries(Service.Ports.map(({ Name, Port }) => [Name, Port])) }),
    ...(Service.Priority !== undefined && { priority: Service.Priority }),
    tags: Service.Tags ?? [],
    meta: Service.Meta ?? {},
    status: passing ? 'passing' : 'warning',
    weight: passing ? Passing : Warning,
  }
}
