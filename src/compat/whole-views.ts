/*
 * Agents of release 4b75d01 watch views through other calls. Every message holds a whole view, as lists of nodes,
 * services and checks with all their fields. Only the views that DNS needs exist.
 */
import {
  decodeCheck,
  decodeNode,
  decodeService,
  encodeCheck,
  encodeNode,
  encodeService,
} from '../catalog/entry-codec.js'
import type { StoredCheck } from '../model/catalog/check-fields.js'
import { checkKey, nodeKey, serviceKey } from '../catalog/keys.js'
import type { NodeData, ServiceData } from '../catalog/types.js'
import { readUpdate, type ViewProtocol, type ViewRow } from '../cluster/client/views/view-messages.js'
import { revision, type StoreEntry } from '../store/store.js'

/** One message of `view/stream`. */
export interface WholeView {
  readonly kind: string
  readonly name: string
  readonly index: number
  readonly nodes: readonly NodeData[]
  readonly services: readonly ServiceData[]
  readonly checks: readonly StoredCheck[]
}

/** Converted lines by current line, so that a view is converted once however many agents watch it. */
const converted = new WeakMap<Buffer, Buffer>()

/** How a server serves views to agents of 4b75d01. */
export const wholeViews: ViewProtocol = {
  stream: 'view/stream',
  update: 'view/want',
  lines: view =>
    view.linesAfter(0).map(line => {
      const legacy = converted.get(line) ?? Buffer.from(`${JSON.stringify(toWholeView(line))}\n`)
      converted.set(line, legacy)
      return legacy
    }),
}

function toWholeView(line: Buffer): WholeView {
  const { kind, name, index, rows } = readUpdate(JSON.parse(line.toString()))
  const entries = (table: string): readonly StoreEntry[] =>
    rows
      .filter(([key]) => key.startsWith(`${table}/`))
      .map(([key, value]) => ({ key, value: Buffer.from(value), created: revision(1), modified: revision(1) }))
  return {
    kind,
    name,
    index,
    nodes: entries('node').map(decodeNode),
    services: entries('service').map(decodeService),
    checks: entries('check').map(decodeCheck),
  }
}

/** The current message for a view that a server of 4b75d01 has sent. */
export function fromWholeView({ kind, name, index, nodes, services, checks }: WholeView): object {
  const row = (key: string, value: Uint8Array): ViewRow => [key, Buffer.from(value).toString()]
  return {
    kind,
    name,
    index,
    rows: [
      ...nodes.map(node => row(nodeKey(node.node), encodeNode(node))),
      ...services.map(service => row(serviceKey(service.node, service.id), encodeService(service))),
      ...checks.map(check => row(checkKey(check.node, check.id), encodeCheck(check))),
    ],
  }
}
