import type { CheckData, NodeContents, ServiceData, SyncRequest } from '../../catalog/index.js'
import { serfHealthCheckId, type CheckStatus } from '../../model/catalog/health.js'

interface PublishedCheck {
  readonly serviceId: string
  /** Undefined if every write was denied. The catalog may still have the check from an earlier run of the agent. */
  readonly status: string | undefined
}

type Instance = Pick<ServiceData, 'id' | 'name' | 'address' | 'port'>

const endpointOf = ({ name, address, port }: Instance): string => JSON.stringify([name, address, port])

/**
 * What the agent knows of its checks in the catalog, and of the instances that they decide about. It also learns from
 * writes, since ACLs may filter its reads.
 */
export class PublishedChecks {
  readonly #checks = new Map<string, PublishedCheck>()
  /** The IDs of the checks that are not passing, by service ID. */
  readonly #failing = new Map<string, Set<string>>()
  /** By service ID. */
  readonly #endpoints = new Map<string, string>()

  get(id: string): PublishedCheck | undefined {
    return this.#checks.get(id)
  }

  /** The worst status of a service's own checks, or of the node's. Critical if the catalog has another endpoint. */
  statusOf(service: Instance | undefined): CheckStatus {
    if (service !== undefined && this.#endpoints.get(service.id) !== endpointOf(service)) return 'critical'
    const failing = [...(this.#failing.get(service?.id ?? '') ?? [])]
    if (failing.length === 0) return 'passing'
    return failing.every(id => this.#checks.get(id)?.status === 'warning') ? 'warning' : 'critical'
  }

  /** Returns the ID of the other service that has this check in the catalog, or '' for the node. */
  movesFrom({ id, serviceId }: CheckData): string | undefined {
    const known = this.#checks.get(id)
    return known?.status === undefined || known.serviceId === serviceId ? undefined : known.serviceId
  }

  onRead({ services, checks, leftOut }: NodeContents): void {
    if (leftOut !== true) for (const known of [this.#checks, this.#failing, this.#endpoints]) known.clear()
    for (const service of services) this.#endpoints.set(service.id, endpointOf(service))
    for (const { id, serviceId, status } of checks) this.#set(id, { serviceId, status })
  }

  /** @param denied entry names, such as `check web-up` */
  onWritten({ put, remove }: SyncRequest, denied: ReadonlySet<string>): void {
    for (const service of put.services)
      if (!denied.has(`service ${service.id}`)) this.#endpoints.set(service.id, endpointOf(service))
    for (const { id, serviceId, status } of put.checks) {
      if (!denied.has(`check ${id}`)) this.#set(id, { serviceId, status })
      else if (this.#checks.get(id)?.status === undefined) this.#set(id, { serviceId, status: undefined })
    }
    for (const id of remove.checks) if (!denied.has(`check ${id}`)) this.#delete(id)
    const gone = new Set(remove.services.filter(id => !denied.has(`service ${id}`)))
    for (const id of gone) this.#endpoints.delete(id)
    if (gone.size > 0) for (const [id, { serviceId }] of this.#checks) if (gone.has(serviceId)) this.#delete(id)
  }

  /**
   * A write that failed may have been committed, so each of its checks may be what keeps a service out of DNS.
   * {@link statusOf} ignores that, since an outage must not make a recovered instance count as critical.
   */
  onFailed({ put }: SyncRequest): void {
    for (const { id, serviceId, status } of put.checks) {
      const known = this.#checks.get(id)
      if (status !== 'critical' && known?.status !== undefined) continue
      if (known?.serviceId !== serviceId) this.#delete(id)
      this.#checks.set(id, { serviceId, status })
    }
  }

  #set(id: string, check: PublishedCheck): void {
    this.#delete(id)
    this.#checks.set(id, check)
    const { serviceId, status = 'passing' } = check
    // The servers change the liveness check, so what the agent has read of it may be outdated.
    if (status !== 'passing' && id !== serfHealthCheckId)
      this.#failing.set(serviceId, (this.#failing.get(serviceId) ?? new Set<string>()).add(id))
  }

  #delete(id: string): void {
    const serviceId = this.#checks.get(id)?.serviceId ?? ''
    const failing = this.#failing.get(serviceId)
    this.#checks.delete(id)
    if (failing?.delete(id) === true && failing.size === 0) this.#failing.delete(serviceId)
  }
}
