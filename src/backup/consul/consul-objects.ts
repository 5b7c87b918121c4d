import type {
  RegisterCheck,
  RegisterRequest,
  RegisterService,
  SessionRequest,
  Policy,
  QueryData,
  Role,
  Token,
} from '../../catalog/index.js'
import type { AuthMethodRequest, BindingRuleRequest } from '../../acl/store/index.js'
import type { AutopilotConfiguration } from '../../model/catalog/autopilot.js'
import { milliseconds, type Duration } from '../../lib/time/duration.js'
import { list, number, text, stringMap } from '../../lib/data/field-values.js'
import { objectsOf, fieldsOf, isObject, type Fields } from '../../lib/data/plain-data.js'
import { revision } from '../../store/index.js'
import { checkFields } from '../../model/catalog/check-fields.js'
import { nodeFields } from '../../model/catalog/node-fields.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

/** Seconds from Go's zero time (year 1) to the Unix epoch. */
const goEpoch = 62_135_596_800n

/**
 * Decodes a snapshot time to epoch milliseconds, from Go's binary format (version, seconds, nanoseconds, zone) or a
 * MessagePack timestamp. Returns undefined if there is no time.
 */
function consulTime(value: unknown): number | undefined {
  if (!Buffer.isBuffer(value)) return undefined
  const [form] = value
  if ((form === 1 || form === 2) && value.length >= 13)
    return inMilliseconds(value.readBigInt64BE(1) - goEpoch, value.readInt32BE(9))
  if (form !== timestamp) return undefined
  switch (value.length) {
    case 5:
      return inMilliseconds(BigInt(value.readUInt32BE(1)), 0)
    case 9: {
      const both = value.readBigUInt64BE(1)
      return inMilliseconds(both & 0x3_ffff_ffffn, Number(both >> 34n))
    }
    case 13:
      return inMilliseconds(value.readBigInt64BE(5), value.readUInt32BE(1))
    default:
      return undefined
  }
}

/** The MessagePack timestamp extension type, -1. */
const timestamp = 0xff

/** Returns undefined for Go's zero time. */
const inMilliseconds = (seconds: bigint, nanoseconds: number): number | undefined =>
  seconds === -goEpoch ? undefined : Number(seconds) * 1000 + Math.floor(nanoseconds / 1e6)

/*
 * Converts Consul objects to catalog types. Snapshots and the HTTP API use the same field names, but the API encodes
 * times and most durations as strings.
 */

const nanoseconds = (value: unknown): Duration =>
  milliseconds((typeof value === 'bigint' ? Number(value) : number(value, 0)) / 1e6)
const ids = (value: unknown): readonly string[] => objectsOf(value).map(({ ID }) => text(ID))

/** Converts a registration: a node with an optional service and check. */
export function registrationOf(fields: Fields): RegisterRequest {
  const { Service: service, Check: check } = fields
  return {
    ...nodeFields.fromApi({ ...fields, Meta: fields.NodeMeta }),
    ...(isObject(service) && { service: serviceOf(service) }),
    ...(isObject(check) && { checks: [checkOf(check)] }),
  }
}

/** Drops the kind, which is empty or `typical`: mesh services are skipped. */
export const serviceOf = (fields: Fields): RegisterService => serviceFields.fromApi({ ...fields, Kind: '' })

/** Drops the node, which the caller specifies. */
export const checkOf = (fields: Fields): RegisterCheck => checkFields.fromApi({ ...fields, Node: '' })

/** Service checks are objects with an `ID`. */
export const sessionOf = (fields: Fields): SessionRequest => ({
  id: text(fields.ID),
  name: text(fields.Name),
  node: text(fields.Node),
  lockDelay: nanoseconds(fields.LockDelay),
  behavior: text(fields.Behavior),
  ttl: text(fields.TTL),
  nodeChecks: list(fields.NodeChecks),
  serviceChecks: ids(fields.ServiceChecks),
  checks: list(fields.Checks),
})

/** Failover datacenters come from either `Targets` or `Datacenters`. */
export function queryOf(fields: Fields): QueryData {
  const [template, service] = [fieldsOf(fields.Template), fieldsOf(fields.Service)]
  const failover = fieldsOf(service.Failover)
  const targets = objectsOf(failover.Targets).map(({ Datacenter }) => text(Datacenter))
  return {
    id: text(fields.ID),
    name: text(fields.Name),
    session: text(fields.Session),
    token: text(fields.Token),
    template: {
      type: text(template.Type),
      regexp: text(template.Regexp),
      removeEmptyTags: template.RemoveEmptyTags === true,
    },
    service: {
      service: text(service.Service),
      failover: {
        nearestN: number(failover.NearestN, 0),
        datacenters: targets.length > 0 ? targets : listOrNull(failover.Datacenters),
        ...(targets.length > 0 && { asTargets: true }),
      },
      onlyPassing: service.OnlyPassing === true,
      ignoreCheckIds: listOrNull(service.IgnoreCheckIDs),
      near: text(service.Near),
      tags: listOrNull(service.Tags),
      nodeMeta: stringMap(service.NodeMeta),
      serviceMeta: stringMap(service.ServiceMeta),
      connect: service.Connect === true,
    },
    ttl: text(fieldsOf(fields.DNS).TTL),
  }
}

const listOrNull = (value: unknown): readonly string[] | null => (Array.isArray(value) ? list(value) : null)

/** Placeholder revisions for an object that has not been written yet. */
const unwritten = { created: revision(1), modified: revision(1) }

export const policyOf = (fields: Fields): Policy => ({
  id: text(fields.ID),
  name: text(fields.Name),
  description: text(fields.Description),
  rules: text(fields.Rules),
  datacenters: list(fields.Datacenters),
  ...unwritten,
})

export const roleOf = (fields: Fields): Role => ({
  id: text(fields.ID),
  name: text(fields.Name),
  description: text(fields.Description),
  ...grantsOf(fields),
  ...unwritten,
})

/** Returns a templated policy's name variable. Consul writes its key in lowercase, and muster capitalized. */
export const nameVariable = (variables: unknown): string => text(fieldsOf(variables).Name ?? fieldsOf(variables).name)

/** Returns why a prepared query cannot be imported, or undefined if it can. */
export function queryProblem(fields: Fields): string | undefined {
  const { Peer, SamenessGroup, Failover } = fieldsOf(fields.Service)
  const scopes = [Peer, SamenessGroup, ...objectsOf(fieldsOf(Failover).Targets).map(target => target.Peer)]
  return scopes.some(name => text(name) !== '') ? 'uses cluster peering, which muster does not support' : undefined
}

const grantsOf = (fields: Fields) => ({
  policies: ids(fields.Policies),
  serviceIdentities: objectsOf(fields.ServiceIdentities).map(one => ({
    service: text(one.ServiceName),
    datacenters: list(one.Datacenters),
  })),
  nodeIdentities: objectsOf(fields.NodeIdentities).map(one => ({
    node: text(one.NodeName),
    datacenter: text(one.Datacenter),
  })),
  templatedPolicies: objectsOf(fields.TemplatedPolicies).map(one => ({
    template: text(one.TemplateName),
    name: nameVariable(one.TemplateVariables),
    datacenters: list(one.Datacenters),
  })),
})

/** Converts a token, including its secret. */
export function tokenOf(fields: Fields): Token {
  const type = text(fields.Type)
  const expirationTime = consulTime(fields.ExpirationTime)
  return {
    accessor: text(fields.AccessorID),
    secret: text(fields.SecretID),
    description: text(fields.Description),
    ...grantsOf(fields),
    roles: ids(fields.Roles),
    local: fields.Local === true,
    createTime: consulTime(fields.CreateTime) ?? 0,
    ...(expirationTime !== undefined && { expirationTime }),
    type: type === 'client' || type === 'management' ? type : '',
    rules: text(fields.Rules),
    ...unwritten,
  }
}

export const authMethodOf = (fields: Fields): AuthMethodRequest => ({
  name: text(fields.Name),
  type: text(fields.Type),
  displayName: text(fields.DisplayName),
  description: text(fields.Description),
  maxTokenTtl: nanoseconds(fields.MaxTokenTTL),
  tokenLocality: text(fields.TokenLocality),
  config: fieldsOf(fields.Config),
})

export const bindingRuleOf = (fields: Fields): BindingRuleRequest => ({
  id: text(fields.ID),
  authMethod: text(fields.AuthMethod),
  selector: text(fields.Selector),
  bindType: text(fields.BindType),
  bindName: text(fields.BindName),
  ...(nameVariable(fields.BindVars) !== '' && { bindVars: { name: nameVariable(fields.BindVars) } }),
  description: text(fields.Description),
})

export const autopilotOf = (fields: Fields): AutopilotConfiguration => ({
  cleanupDeadServers: fields.CleanupDeadServers === true,
  lastContactThreshold: nanoseconds(fields.LastContactThreshold),
  maxTrailingLogs: number(fields.MaxTrailingLogs, 0),
  minQuorum: number(fields.MinQuorum, 0),
  serverStabilizationTime: nanoseconds(fields.ServerStabilizationTime),
  redundancyZoneTag: text(fields.RedundancyZoneTag),
  disableUpgradeMigration: fields.DisableUpgradeMigration === true,
  upgradeVersionTag: text(fields.UpgradeVersionTag),
})
