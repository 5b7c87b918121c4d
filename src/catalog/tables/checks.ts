import type { StoreChange } from '../../store/index.js'
import { Index } from '../bucket.js'
import { decodeCheck } from '../entry-codec.js'
import { checkKey } from '../keys.js'
import { pair } from '../order.js'
import type { Topic, Topics, TopicFamily, TouchedTopics } from '../topics.js'
import type { Check } from '../types.js'
import { RowStore } from './row-store.js'
import type { ServiceTable } from './services.js'
import type { Table } from './table.js'

export interface CheckReads {
  all(): readonly Check[]
  get(node: string, id: string): Check | undefined
  ofNode(node: string): readonly Check[]
  /** Returns the checks of one service instance, without node checks. An empty service ID returns the node checks. */
  ofInstance(node: string, serviceId: string): readonly Check[]
  /** Returns the checks of all instances of a service, without node checks. */
  ofService(service: string): readonly Check[]
  /** `any` returns all checks. */
  inState(state: string): readonly Check[]
  count(status: string): number
  readonly topics: {
    ofService(service: string): Topic
    inState(state: string): Topic
  }
}

/** Checks, indexed by node, service instance, service name and state. */
export class CheckTable implements Table<CheckReads>, CheckReads {
  readonly prefix = 'check'
  readonly reads: CheckReads = this
  readonly topics: CheckReads['topics'] = {
    ofService: service => this.#registry.of(this.#byServiceTopics, service.toLowerCase()),
    inState: state =>
      state === 'any' ? this.#registry.table('state:any') : this.#registry.of(this.#byStateTopics, state),
  }
  /** Topics `checks:<service name>`. */
  readonly #byServiceTopics: TopicFamily
  /** Topics `state:<state>`. */
  readonly #byStateTopics: TopicFamily
  readonly #rows = new RowStore<Check>(decodeCheck, check => pair(check.node.toLowerCase(), check.id))
  readonly #byNode = new Index<Check>()
  readonly #byOwner = new Index<Check>()
  readonly #byServiceName = new Index<Check>()
  readonly #byState = new Index<Check>()

  readonly #registry: Topics
  readonly #services: ServiceTable

  constructor(registry: Topics, services: ServiceTable) {
    this.#registry = registry
    this.#services = services
    this.#byServiceTopics = registry.family('checks', name => this.#byServiceName.has(name))
    this.#byStateTopics = registry.family('state', state => this.#byState.has(state))
  }

  get(node: string, id: string): Check | undefined {
    return this.#rows.get(checkKey(node, id))
  }
  all(): readonly Check[] {
    return this.#rows.all()
  }
  ofNode(node: string): readonly Check[] {
    return this.#byNode.values(node.toLowerCase())
  }
  ofInstance(node: string, serviceId: string): readonly Check[] {
    return this.#byOwner.values(pair(node.toLowerCase(), serviceId))
  }
  ofService(service: string): readonly Check[] {
    return this.#byServiceName.values(service.toLowerCase())
  }
  inState(state: string): readonly Check[] {
    return state === 'any' ? this.all() : this.#byState.values(state)
  }

  count(status: string): number {
    return this.#byState.count(status)
  }

  apply(change: StoreChange, touched: TouchedTopics): void {
    this.#rows.apply(change, replaced => {
      const { before, after } = replaced
      this.#byNode.replace(replaced, ({ node }) => node.toLowerCase())
      this.#byOwner.replace(replaced, ({ node, serviceId }) => pair(node.toLowerCase(), serviceId))
      this.#byServiceName.replace(replaced, ({ serviceName }) => serviceName.toLowerCase() || undefined)
      this.#byState.replace(replaced, ({ status }) => status)
      touched.add(this.#registry.tables, 'state:any')
      if (before !== undefined) this.#touch(before.value, touched)
      if (after !== undefined) this.#touch(after.value, touched)
    })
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
