import { isObject, type Fields } from '../../lib/data/plain-data.js'

/** Fields common to all object types that need no import. */
const common = ['CreateIndex', 'ModifyIndex', 'Hash', 'Namespace', 'Partition', 'PeerName', 'Datacenter', 'Token']

/** Fields that are imported or belong to the service mesh, by record type and path. */
const known: Readonly<Record<string, string>> = {
  'Register': 'ID Node Address TaggedAddresses NodeMeta SkipNodeUpdate Service Check Checks',
  'Register.Service':
    'Kind ID Service Tags Address TaggedAddresses Meta Port SocketPath Weights EnableTagOverride Proxy Connect LocallyRegisteredAsSidecar',
  'Register.Check':
    'Node CheckID Name Status Notes Output ServiceID ServiceName ServiceTags Type Interval Timeout ExposedPort Definition',
  'KVS': 'Key Value Flags LockIndex Session',
  'Session': 'ID Name Node LockDelay Behavior TTL NodeChecks ServiceChecks Checks',
  'PreparedQuery': 'ID Name Session Template Service DNS',
  'PreparedQuery.Service': 'Service Failover OnlyPassing IgnoreCheckIDs Near Tags NodeMeta ServiceMeta Connect',
  'ACLToken':
    'AccessorID SecretID Description Policies Roles ServiceIdentities NodeIdentities TemplatedPolicies Type Rules Local AuthMethod ExpirationTime ExpirationTTL CreateTime',
  'ACLPolicy': 'ID Name Description Rules Syntax Datacenters',
  'ACLRole': 'ID Name Description Policies ServiceIdentities NodeIdentities TemplatedPolicies',
  'ACLAuthMethod': 'Name Type DisplayName Description MaxTokenTTL TokenLocality Config',
  'ACLBindingRule': 'ID Description AuthMethod Selector BindType BindName',
}

const knownAt = new Map(
  Object.entries(known).map(([place, names]) => [place, new Set([...common, ...names.split(' ')])]),
)

/** Returns the non-empty fields of a record that are not imported because newer Consul versions added them. */
export function unknownFields(type: string, fields: Fields): readonly string[] {
  const names = knownAt.get(type)
  if (names === undefined) return []
  return Object.entries(fields).flatMap(([name, value]) => {
    if (isEmpty(value)) return []
    if (!names.has(name)) return [name]
    return isObject(value) ? unknownFields(`${type}.${name}`, value).map(inner => `${name}.${inner}`) : []
  })
}

function isEmpty(value: unknown): boolean {
  if (value === null || value === '' || value === 0 || value === false) return true
  return typeof value === 'object' && !Buffer.isBuffer(value) && Object.values(value).every(isEmpty)
}
