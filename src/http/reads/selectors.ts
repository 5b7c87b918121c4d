import { storedCheckFields } from '../../model/catalog/check-fields.js'
import type { Field, FieldTable } from '../../model/catalog/field-table.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'
import { mapMembers } from '../../model/catalog/shape.js'
import type { SelectorTree } from '../../lib/filter/index.js'

/* As in Consul, every JSON field can be selected except indexes, localities and service mesh fields. */

function selectorOf({ shape, omitIf }: Pick<Field, 'shape' | 'omitIf'>): SelectorTree[string] {
  if (typeof omitIf === 'number') return { numberOr: omitIf }
  if (shape === 'object') return { struct: {} }
  if (typeof shape === 'string') return shape
  if ('map' in shape) return { map: selectorOf({ shape: shape.map }) }
  const members = mapMembers('struct' in shape ? shape.struct : shape.structs, member => selectorOf({ shape: member }))
  return 'struct' in shape ? { struct: members } : { structs: members }
}

const selectorsOf = <Data extends object>(
  { apiFields }: FieldTable<Data>,
  nameOf = (api: string) => api,
): SelectorTree =>
  Object.fromEntries(
    apiFields.filter(field => !field.unselectable).map(field => [nameOf(field.api), selectorOf(field)]),
  )

const node: SelectorTree = { ...selectorsOf(nodeFields), Datacenter: 'string', PeerName: 'string' }
const check: SelectorTree = { ...selectorsOf(storedCheckFields), ExposedPort: 'number', PeerName: 'string' }
const nodeService: SelectorTree = { ...selectorsOf(serviceFields), PeerName: 'string' }

/** The fields that `?filter=` can select, by item type. */
export const selectors = {
  /** `/v1/catalog/nodes` */
  node,
  /** `/v1/catalog/service/:name` */
  catalogService: {
    ...selectorsOf(nodeFields, api => (api === 'Meta' ? 'NodeMeta' : api)),
    Datacenter: 'string',
    ...selectorsOf(serviceFields, api => (api === 'Service' ? 'ServiceName' : `Service${api}`)),
    PeerName: 'string',
  },
  /** The services of `/v1/catalog/node/:name` and `/v1/catalog/node-services/:name` */
  nodeService,
  /** `/v1/health/service/:name` and the instances counted in `/v1/internal/ui/services` */
  healthEntry: { Node: { struct: node }, Service: { struct: nodeService }, Checks: { structs: check } },
  /** `/v1/health/node`, `/v1/health/checks`, `/v1/health/state` and `/v1/agent/checks` */
  check,
  /** `/v1/agent/services` */
  agentService: { ...nodeService, Datacenter: 'string', Origin: 'string' },
  /** `/v1/agent/members` */
  member: {
    Name: 'string',
    Addr: 'string',
    Port: 'number',
    Tags: { map: 'string' },
    Status: 'number',
    ProtocolMin: 'number',
    ProtocolMax: 'number',
    ProtocolCur: 'number',
    DelegateMin: 'number',
    DelegateMax: 'number',
    DelegateCur: 'number',
  },
  /** `/v1/internal/ui/nodes` */
  nodeInfo: { ...selectorsOf(nodeFields), Services: { structs: nodeService }, Checks: { structs: check } },
} as const satisfies Readonly<Record<string, SelectorTree>>
