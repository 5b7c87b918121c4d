import type { CatalogReads, MemberRecord } from '../../catalog/index.js'
import { runInSlices, visiting } from '../../lib/async/in-slices.js'
import { sameData } from '../../lib/data/plain-data.js'
import { sameName } from '../../lib/text/same-name.js'
import { copyOfLocalNode, type NodeCopy } from './node-copy.js'

/** A machine that runs, or has run, a muster agent. */
export interface Machine {
  readonly id: string
  readonly name: string
  readonly isServer: boolean
  readonly state: MemberRecord['state']
  /** Undefined while the catalog lacks its node, as during a restore. */
  readonly copy: NodeCopy | undefined
}

/** By node name in lower case. */
export type Machines = ReadonlyMap<string, Machine>

/** Reads the members from the catalog. Only those that have changed since the last read cost time. */
export class MachineReader {
  readonly #catalog: CatalogReads
  #machines: Machines = new Map()
  #versions = new Map<string, string>()

  constructor(catalog: CatalogReads) {
    this.#catalog = catalog
  }

  /** Returns the previous map if nothing has changed that the export writes. */
  async read(clusterId: string): Promise<Machines> {
    const machines = new Map<string, Machine>()
    const versions = new Map<string, string>()
    await runInSlices(
      visiting(this.#currentMembers(), ([key, member]) => {
        const version = `${clusterId} ${member.modified} ${this.#catalog.nodes.topics.one(key).index}`
        const previous = this.#machines.get(key)
        const machine = previous && this.#versions.get(key) === version ? previous : this.#machineOf(member, clusterId)
        machines.set(key, previous && sameData(previous, machine) ? previous : machine)
        versions.set(key, version)
      }),
    )
    this.#versions = versions
    const isSame =
      machines.size === this.#machines.size && [...machines].every(([key, one]) => this.#machines.get(key) === one)
    return isSame ? this.#machines : (this.#machines = machines)
  }

  /** A member that has left may share its name with its successor. */
  #currentMembers(): ReadonlyMap<string, MemberRecord> {
    const members = new Map<string, MemberRecord>()
    for (const member of this.#catalog.members.all()) {
      const key = member.info.name.toLowerCase()
      if (member.state !== 'left' || !members.has(key)) members.set(key, member)
    }
    return members
  }

  #machineOf({ info, state }: MemberRecord, clusterId: string): Machine {
    const node = this.#catalog.nodes.find(info.name)
    const isOwn = node !== undefined && node.origin === undefined && sameName(node.id, info.id)
    const copy = isOwn ? copyOfLocalNode(this.#catalog, node, clusterId) : undefined
    return { id: info.id, name: info.name, isServer: info.server, state, copy }
  }
}
