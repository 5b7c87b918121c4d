import type { Replaced } from '../bucket.js'
import { decodeCheck } from '../entry-codec.js'
import { checkKey } from '../keys.js'
import { pair } from '../order.js'
import type { Topics, TouchedTopics } from '../topics.js'
import type { Check } from '../types.js'
import type { ServiceTable } from './services.js'
import { RowTable, unlessEmpty } from './row-table.js'

/** Checks, indexed by node, service instance, service name and state. */
export class CheckTable extends RowTable<Check> {
  override readonly topics = {
    all: () => this.tableTopic(),
    ofService: (service: string) => this.registry.of(this.#byServiceTopics, service.toLowerCase()),
    inState: (state: string) => (state === 'any' ? this.tableTopic() : this.registry.of(this.#byStateTopics, state)),
  }
  readonly #byServiceTopics = this.registry.family('checks', name => this.#byServiceName.has(name))
  readonly #byStateTopics = this.registry.family('state', state => this.#byState.has(state))
  readonly #byNode = this.index(({ node }) => [node.toLowerCase()])
  readonly #byOwner = this.index(({ node, serviceId }) => [pair(node.toLowerCase(), serviceId)])
  readonly #byServiceName = this.index(({ serviceName }) => unlessEmpty(serviceName.toLowerCase()))
  readonly #byState = this.index(({ status }) => [status])
  readonly #services: ServiceTable

  constructor(registry: Topics, services: ServiceTable) {
    super(registry, {
      prefix: 'check',
      topic: 'state:any',
      decode: decodeCheck,
      order: ({ node, id }) => pair(node.toLowerCase(), id),
    })
    this.#services = services
  }

  get(node: string, id: string): Check | undefined {
    return this.withKey(checkKey(node, id))
  }
  ofNode(node: string): readonly Check[] {
    return this.#byNode.values(node.toLowerCase())
  }
  /** Returns the checks of one service instance, without node checks. An empty service ID returns the node checks. */
  ofInstance(node: string, serviceId: string): readonly Check[] {
    return this.#byOwner.values(pair(node.toLowerCase(), serviceId))
  }
  /** Returns the checks of all instances of a service, without node checks. */
  ofService(service: string): readonly Check[] {
    return this.#byServiceName.values(service.toLowerCase())
  }
  /** `any` returns all checks. */
  inState(state: string): readonly Check[] {
    return state === 'any' ? this.all() : this.#byState.values(state)
  }

  countOf(status: string): number {
    return this.#byState.count(status)
  }

  protected override onReplaced(replaced: Replaced<Check>, touched: TouchedTopics): void {
    super.onReplaced(replaced, touched)
    for (const row of [replaced.before, replaced.after]) if (row !== undefined) this.#touch(row.value, touched)
  }

  /**
   * Looks up the service in its current state. If the same batch changes the service, that change marks its own topics.
   */
  #touch(check: Check, touched: TouchedTopics): void {
    const node = check.node.toLowerCase()
    touched.add(this.#services.byNodeTopics, node)
    touched.add(this.#byStateTopics, check.status)
    if (check.serviceName !== '') touched.add(this.#byServiceTopics, check.serviceName.toLowerCase())
    if (check.serviceId === '') {
      this.#services.touchNode(node, touched)
      return
    }
    const service = this.#services.get(node, check.serviceId)
    if (service !== undefined) this.#services.touchHealth(service, touched)
  }
}
