import type { SelectorTree } from '../../lib/filter/index.js'
import { defaultPriority } from '../../catalog/model/service-options.js'

/* As in Consul, every JSON field can be selected except indexes, localities and service mesh fields. */

const weights = { struct: { Passing: 'number', Warning: 'number' } } as const
const addresses = { map: { struct: { Address: 'string', Port: 'number' } } } as const
const ports = { structs: { Name: 'string', Port: 'number', Default: 'boolean' } } as const
const priority = { numberOr: defaultPriority } as const

const node = {
  ID: 'string',
  Node: 'string',
  Address: 'string',
  Datacenter: 'string',
  TaggedAddresses: { map: 'string' },
  Meta: { map: 'string' },
  PeerName: 'string',
} as const satisfies SelectorTree

const check = {
  Node: 'string',
  CheckID: 'string',
  Name: 'string',
  Status: 'string',
  Notes: 'string',
  Output: 'string',
  ServiceID: 'string',
  ServiceName: 'string',
  ServiceTags: 'strings',
  Type: 'string',
  Interval: 'string',
  Timeout: 'string',
  ExposedPort: 'number',
  PeerName: 'string',
} as const satisfies SelectorTree

const nodeService = {
  Kind: 'string',
  ID: 'string',
  Service: 'string',
  Tags: 'strings',
  Address: 'string',
  TaggedAddresses: addresses,
  Meta: { map: 'string' },
  Port: 'number',
  Ports: ports,
  Priority: priority,
  PeerName: 'string',
  SocketPath: 'string',
  Weights: weights,
  EnableTagOverride: 'boolean',
} as const satisfies SelectorTree

/** The fields that `?filter=` can select, by item type. */
export const selectors = {
  /** `/v1/catalog/nodes` */
  node,
  /** `/v1/catalog/service/:name` */
  catalogService: {
    ID: 'string',
    Node: 'string',
    Address: 'string',
    Datacenter: 'string',
    TaggedAddresses: { map: 'string' },
    NodeMeta: { map: 'string' },
    ServiceKind: 'string',
    ServiceID: 'string',
    ServiceName: 'string',
    ServiceTags: 'strings',
    ServiceAddress: 'string',
    ServiceTaggedAddresses: addresses,
    ServiceWeights: weights,
    ServiceMeta: { map: 'string' },
    ServicePort: 'number',
    ServicePorts: ports,
    ServicePriority: priority,
    PeerName: 'string',
    ServiceSocketPath: 'string',
    ServiceEnableTagOverride: 'boolean',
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
  nodeInfo: {
    ID: 'string',
    Node: 'string',
    Address: 'string',
    TaggedAddresses: { map: 'string' },
    Meta: { map: 'string' },
    Services: { structs: nodeService },
    Checks: { structs: check },
  },
} as const satisfies Readonly<Record<string, SelectorTree>>
