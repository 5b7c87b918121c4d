import { fieldsOf, isObject, objectsOf, type Fields as Json } from '../../../lib/data/plain-data.js'
import {
  Dict,
  fixed,
  Int,
  int,
  List,
  Struct,
  toBytes,
  type StructFields,
  type Value,
} from '../../../lib/go-template/index.js'
import { formatDuration, milliseconds, parseDuration } from '../../../lib/time/duration.js'
import type { ServiceJson, CheckJson, InstanceJson, NodeJson } from '../../../model/api/catalog.js'
import type { Unchecked } from '../../../model/api/common.js'
import { defaultPriority } from '../../../model/catalog/service-fields.js'

/* Converts API responses to the types of consul-template. Field order and type names show in a template's output. */

export const stringOf = (value: unknown): string => (typeof value === 'string' ? toBytes(value) : '')
const intOf = (value: unknown, type?: string): Int => int(Number.isInteger(value) ? Number(value) : 0, type)
const stringsOf = (value: unknown): string[] => (Array.isArray(value) ? value.map(stringOf) : [])

export const stringList = (items: readonly string[]): List => new List(items, '[]string')
export const sortedTags = (tags: unknown): List => new List(stringsOf(tags).sort(), 'dependency.ServiceTags')

const mapOf = (value: unknown, type: string, convert: (item: unknown) => Value): Dict =>
  new Dict(
    isObject(value) ? Object.entries(value).map(([key, item]) => [toBytes(key), convert(item)] as const) : null,
    `map[string]${type}`,
    convert(undefined),
  )

const stringMap = (value: unknown): Dict => mapOf(value, 'string', stringOf)

const stringFields = <Name extends string>(
  json: Partial<Record<Name, unknown>>,
  ...names: readonly NoInfer<Name>[]
): StructFields => Object.fromEntries(names.map(name => [name, stringOf(json[name])]))

export const nodeValue = (node: unknown): Struct =>
  new Struct(
    '*dependency.Node',
    isObject(node)
      ? {
          ...stringFields(node, 'ID', 'Node', 'Address', 'Datacenter'),
          TaggedAddresses: stringMap(node.TaggedAddresses),
          Meta: stringMap(node.Meta),
        }
      : null,
  )

const portValue = (port: Json): Struct =>
  new Struct('api.ServicePort', { Name: stringOf(port.Name), Port: intOf(port.Port), Default: port.Default === true })

/** These are methods, so that an instance that is printed or encoded as a whole has consul-template's fields. */
const serviceTraits = ({ Ports: ports, Priority: priority = defaultPriority }: Unchecked<ServiceJson>) => ({
  methods: {
    Ports: fixed([], () => new List(objectsOf(ports).map(portValue), 'api.ServicePorts')),
    Priority: fixed([], () => intOf(priority)),
  },
})

export const nodeServiceValue = (service: Unchecked<ServiceJson>): Struct =>
  new Struct(
    '*dependency.CatalogNodeService',
    {
      ...stringFields(service, 'ID', 'Service'),
      Tags: sortedTags(service.Tags),
      Meta: stringMap(service.Meta),
      Port: intOf(service.Port),
      Address: stringOf(service.Address),
      EnableTagOverride: service.EnableTagOverride === true,
    },
    serviceTraits(service),
  )

const durationNames = ['Interval', 'Timeout', 'DeregisterCriticalServiceAfter']

function definitionValue(definition: Json): Struct {
  const durations = (suffix: string, convert: (nanoseconds: bigint, text: string) => Value): StructFields =>
    Object.fromEntries(
      durationNames.map(name => {
        const duration = parseDuration(stringOf(definition[name])) ?? milliseconds(0)
        return [name + suffix, convert(BigInt(Math.round(duration * 1e6)), toBytes(formatDuration(duration)))]
      }),
    )
  const target = {
    HTTP: stringOf(definition.HTTP),
    Header: mapOf(definition.Header, '[]string', values => stringList(stringsOf(values))),
    ...stringFields(definition, 'Method', 'Body', 'TLSServerName'),
    TLSSkipVerify: definition.TLSSkipVerify === true,
    TCP: stringOf(definition.TCP),
    TCPUseTLS: definition.TCPUseTLS === true,
    ...stringFields(definition, 'UDP', 'GRPC', 'OSService'),
    GRPCUseTLS: definition.GRPCUseTLS === true,
  }
  const fields = {
    ...target,
    ...durations('Duration', (nanoseconds, text) => new Int(nanoseconds, 'time.Duration', text)),
    SessionName: stringOf(definition.SessionName),
    ...durations('', nanoseconds => new Int(nanoseconds, 'api.ReadableDuration')),
  }
  return new Struct('api.HealthCheckDefinition', fields, {
    json: () => ({ ...durations('', (_, text) => text), ...target }),
  })
}

const checkTraits = {
  json: (fields: StructFields): StructFields =>
    Object.fromEntries(
      Object.entries(fields).filter(
        ([name, value]) => value !== '' || !['Namespace', 'Partition', 'PeerName'].includes(name),
      ),
    ),
}

const checkValue = (check: Unchecked<CheckJson & Record<'Namespace' | 'Partition' | 'PeerName', string>>): Struct =>
  new Struct(
    '*api.HealthCheck',
    {
      ...stringFields(check, 'Node', 'CheckID', 'Name', 'Status', 'Notes', 'Output', 'ServiceID', 'ServiceName'),
      ServiceTags: stringList(stringsOf(check.ServiceTags)),
      ...stringFields(check, 'Type', 'Namespace', 'Partition'),
      ExposedPort: intOf(check.ExposedPort),
      PeerName: stringOf(check.PeerName),
      Definition: definitionValue(fieldsOf(check.Definition)),
      CreateIndex: intOf(check.CreateIndex, 'uint64'),
      ModifyIndex: intOf(check.ModifyIndex, 'uint64'),
    },
    checkTraits,
  )

function statusOf(checks: readonly Unchecked<CheckJson>[]): string {
  if (checks.some(({ CheckID: id }) => /^(_node_maintenance$|_service_maintenance:)/.test(stringOf(id))))
    return 'maintenance'
  return ['critical', 'warning'].find(status => checks.some(check => check.Status === status)) ?? 'passing'
}

const addressValue = (tagged: unknown): Struct =>
  new Struct('api.ServiceAddress', { Address: stringOf(fieldsOf(tagged).Address), Port: intOf(fieldsOf(tagged).Port) })

/** Converts an entry of `/v1/health/service`. */
export function instanceValue(entry: Unchecked<InstanceJson>): Struct {
  const node: Unchecked<NodeJson> = fieldsOf(entry.Node)
  const service: Unchecked<ServiceJson> = fieldsOf(entry.Service)
  const weights = fieldsOf(service.Weights)
  const checks = objectsOf(entry.Checks)
  const status = statusOf(checks)
  let checkList: List | undefined
  return new Struct(
    '*dependency.HealthService',
    {
      Node: stringOf(node.Node),
      NodeID: stringOf(node.ID),
      NodeAddress: stringOf(node.Address),
      NodeTaggedAddresses: stringMap(node.TaggedAddresses),
      NodeMeta: stringMap(node.Meta),
      ServiceMeta: stringMap(service.Meta),
      Address: stringOf(service.Address) || stringOf(node.Address),
      ServiceTaggedAddresses: mapOf(service.TaggedAddresses, 'api.ServiceAddress', addressValue),
      ID: stringOf(service.ID),
      Name: stringOf(service.Service),
      Tags: sortedTags(service.Tags),
      // Converted on demand: checks are most of the work, and few templates read them.
      get Checks() {
        return (checkList ??= new List(checks.map(checkValue), 'api.HealthChecks', {
          AggregatedStatus: fixed([], () => status),
        }))
      },
      Status: status,
      Port: intOf(service.Port),
      Weights: new Struct('api.AgentWeights', { Passing: intOf(weights.Passing), Warning: intOf(weights.Warning) }),
    },
    serviceTraits(service),
  )
}

/** Reads a string field of a struct; '' if it has none. */
export function stringField(struct: Struct, name: string): string {
  const value = struct.fields?.[name]
  return typeof value === 'string' ? value : ''
}

/** Sorts structs in place by string fields. */
export const sortBy = (structs: Struct[], ...names: readonly string[]): Struct[] =>
  structs.sort((a, b) => {
    const name = names.find(one => stringField(a, one) !== stringField(b, one))
    return name === undefined ? 0 : stringField(a, name) < stringField(b, name) ? -1 : 1
  })
