import { catalogTarget } from '../../../src/agent/index.js'
import { Catalog, register, type Instance, type SyncRequest, type SyncTarget } from '../../../src/catalog/index.js'
import type { Clock } from '../../../src/lib/async/clock.js'
import { pause } from '../../../src/lib/async/pause.js'
import { MusterError } from '../../../src/lib/errors.js'
import type { Caller } from '../../../src/model/acl/access.js'
import { openMemoryStore, type Store } from '../../../src/store/index.js'
import { callerAllowed } from '../../support/caller.js'
import { otherNode } from './entries.js'
import { serviceNames, type StepOf } from './steps.js'

export const nodeName = 'n1'
const slowRequestMs = 250

const agentCaller = callerAllowed(`node:write:${nodeName}`, 'service:read:*')
const writers = new Map(['*', ...serviceNames].map(name => [name, callerAllowed(`service:write:${name}`)]))

/** The real catalog and its authorization, behind a connection that can be slow or down. */
export class Servers {
  state: StepOf<'servers'>['are'] = 'up'
  /** The services that each token may write. By default, it may write all. */
  readonly permissions = new Map<string, StepOf<'token'>['writes']>()
  /** What the health queries returned at each revision, and what the agent has sent. The rules empty both lists. */
  readonly revisions: (readonly Instance[])[] = []
  readonly writes: SyncRequest[] = []
  readonly target: SyncTarget
  inFlight = 0
  hasLastRequestFailed = false

  private constructor(
    readonly store: Store,
    readonly catalog: Catalog,
    readonly clock: Clock,
  ) {
    const real = catalogTarget(catalog, { callerOf: token => this.#callerOf(token), onDenied: () => undefined })
    this.target = {
      ...real,
      read: (...request) => this.#send(() => real.read(...request)),
      write: (...request) => {
        this.writes.push(request[0])
        return this.#send(() => real.write(...request))
      },
    }
    store.watch(catalog.revision, () => this.revisions.push(this.instances()))
  }

  static async open(clock: Clock): Promise<Servers> {
    const store = openMemoryStore()
    return new Servers(store, await Catalog.open({ store, clock }), clock)
  }

  /** Sets the status of the node that aliases watch. */
  async setOtherNode(status: 'passing' | 'critical'): Promise<void> {
    await this.catalog.execute(
      register({ node: otherNode, address: '192.0.2.2', checks: [{ id: 'up', name: 'up', status }] }),
    )
  }

  instances(): readonly Instance[] {
    return serviceNames.flatMap(name => this.catalog.health.instances(name))
  }

  close(): Promise<void> {
    this.catalog.close()
    return this.store.close()
  }

  #callerOf(token: string): Caller {
    const caller = token === 'agent' ? agentCaller : writers.get(this.permissions.get(token) ?? '*')
    if (caller === undefined) throw new MusterError('ACL_NOT_FOUND', 'ACL not found')
    return caller
  }

  async #send<Result>(request: () => Promise<Result>): Promise<Result> {
    this.inFlight++
    try {
      if (this.state === 'slow') await pause(this.clock, slowRequestMs)
      this.hasLastRequestFailed = this.state === 'down'
      if (this.state === 'down') throw new MusterError('STORE_NO_LEADER', 'No cluster leader')
      return await request()
    } finally {
      this.inFlight--
    }
  }
}
