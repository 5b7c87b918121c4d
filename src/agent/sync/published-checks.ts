import type { CheckData, NodeContents, SyncRequest } from '../../catalog/index.js'

interface PublishedCheck {
  readonly serviceId: string
  /** Undefined if every write was denied. The catalog may still have the check from an earlier run of the agent. */
  readonly status: string | undefined
}

/** What the agent knows of its checks in the catalog. It also learns from writes, since ACLs may filter its reads. */
export class PublishedChecks {
  readonly #checks = new Map<string, PublishedCheck>()

  get(id: string): PublishedCheck | undefined {
    return this.#checks.get(id)
  }

  /** Returns the ID of the other service that has this check in the catalog, or '' for the node. */
  movesFrom({ id, serviceId }: CheckData): string | undefined {
    const known = this.#checks.get(id)
    return known?.status === undefined || known.serviceId === serviceId ? undefined : known.serviceId
  }

  onRead({ checks, leftOut }: NodeContents): void {
    if (leftOut !== true) this.#checks.clear()
    for (const { id, serviceId, status } of checks) this.#checks.set(id, { serviceId, status })
  }

  /** @param denied entry names, such as `check web-up` */
  onWritten({ put, remove }: SyncRequest, denied: ReadonlySet<string>): void {
    for (const { id, serviceId, status } of put.checks) {
      if (!denied.has(`check ${id}`)) this.#checks.set(id, { serviceId, status })
      else if (this.#checks.get(id)?.status === undefined) this.#checks.set(id, { serviceId, status: undefined })
    }
    for (const id of remove.checks) if (!denied.has(`check ${id}`)) this.#checks.delete(id)
    const gone = new Set(remove.services.filter(id => !denied.has(`service ${id}`)))
    if (gone.size > 0) for (const [id, { serviceId }] of this.#checks) if (gone.has(serviceId)) this.#checks.delete(id)
  }

  /** A write that failed may have been committed, so each of its checks may be what keeps a service out of DNS. */
  onFailed({ put }: SyncRequest): void {
    for (const { id, serviceId, status } of put.checks)
      if (status === 'critical' || this.#checks.get(id)?.status === undefined)
        this.#checks.set(id, { serviceId, status })
  }
}
