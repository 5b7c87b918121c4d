import { runInSlices, visiting } from '../../lib/async/in-slices.js'
import { objectsOf, type Fields } from '../../lib/data/plain-data.js'
import type { ConsulSnapshot } from '../cache/consul-cache.js'
import type { Machines } from './machines.js'
import { exporterOf, livenessCheckId } from './mark.js'
import { copyOfConsulNode } from './node-copy.js'
import type { ConsulNode, ExportInput } from './plan.js'

/** Selects the nodes in Consul that concern the export. */
export class ConsulNodeReader {
  readonly #converted = new WeakMap<Fields, ConsulNode>()
  #nodes: ExportInput['nodes'] = new Map()

  /** Returns the previous map if none of those nodes has changed. */
  async read(snapshot: ConsulSnapshot, machines: Machines, clusterId: string): Promise<ExportInput['nodes']> {
    const nodes = new Map<string, ConsulNode>()
    await runInSlices(
      visiting(snapshot.nodes, ([key, entry]) => {
        const exporter = exporterOf(entry)
        const state = machines.get(key)?.state ?? 'left'
        const wasCopy = exporter === '' && objectsOf(entry.Checks).some(({ CheckID }) => CheckID === livenessCheckId)
        if (state === 'left' && exporter !== clusterId && !wasCopy) return
        const node = this.#converted.get(entry) ?? { entry, content: copyOfConsulNode(entry) }
        this.#converted.set(entry, node)
        nodes.set(key, node)
      }),
    )
    const isSame = nodes.size === this.#nodes.size && [...nodes].every(([key, one]) => this.#nodes.get(key) === one)
    return isSame ? this.#nodes : (this.#nodes = nodes)
  }
}
