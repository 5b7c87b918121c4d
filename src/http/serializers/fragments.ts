import { type Check, type Instance, type Node, type AddressTranslation, type Service } from '../../catalog/index.js'
import { catalogServiceJson, checkJson, nodeServiceJson, nodeJson } from './catalog-json.js'
import type { ConsulVersion } from '../../consul-version.js'

/**
 * Caches the JSON of each catalog entry for its lifetime. Entries are immutable, so a change to one of a thousand
 * instances serializes only that instance again.
 */
export class Fragments {
  readonly #datacenter: string
  readonly #translation: AddressTranslation
  readonly #localEntry: ConsulVersion['localEntry']
  readonly #nodes = new WeakMap<Node, string>()
  readonly #services = new WeakMap<Service, string>()
  readonly #checks = new WeakMap<Check, string>()
  readonly #catalogServices = new WeakMap<Service, { readonly node: Node; readonly json: string }>()

  constructor(datacenter: string, translation: AddressTranslation, { localEntry }: ConsulVersion) {
    this.#localEntry = localEntry
    this.#datacenter = datacenter
    this.#translation = translation
  }

  /** {@link nodeJson} */
  node(node: Node): string {
    return cachedJson(this.#nodes, node, () => nodeJson(this.#translation.node(node), this.#datacenter))
  }

  /** {@link nodeServiceJson} */
  service(service: Service): string {
    return cachedJson(this.#services, service, () => ({
      ...nodeServiceJson(this.#translation.service(service)),
      ...this.#localEntry,
    }))
  }

  /** {@link checkJson} */
  check(check: Check): string {
    return cachedJson(this.#checks, check, () => ({ ...checkJson(check), ...this.#localEntry }))
  }

  /** {@link catalogServiceJson} */
  catalogService(instance: Instance): string {
    const known = this.#catalogServices.get(instance.service)
    if (known?.node === instance.node) return known.json
    const { node, service } = instance
    const json = JSON.stringify(
      catalogServiceJson(
        { node: this.#translation.node(node), service: this.#translation.service(service) },
        this.#datacenter,
      ),
    )
    this.#catalogServices.set(service, { node, json })
    return json
  }

  /** {@link healthEntryJson} */
  healthEntry({ node, service, checks }: Instance): string {
    return `{"Node":${this.node(node)},"Service":${this.service(service)},"Checks":[${checks.map(check => this.check(check)).join(',')}]}`
  }
}

function cachedJson<Entry extends object>(known: WeakMap<Entry, string>, entry: Entry, view: () => object): string {
  let text = known.get(entry)
  if (text === undefined) {
    text = JSON.stringify(view())
    known.set(entry, text)
  }
  return text
}
