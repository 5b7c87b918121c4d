import {
  policyFields,
  type Grants,
  type RegisterCheck,
  type RegisterRequest,
  type RegisterService,
  type SessionRequest,
  type Policy,
  type Role,
  type Token,
} from '../catalog/index.js'
import { authMethodFromApi, identitiesFromApi, type AuthMethodRequest } from '../acl/store/index.js'
import type { AutopilotConfiguration } from '../model/catalog/autopilot.js'
import { milliseconds, type Duration } from '../lib/time/duration.js'
import { list, number, text } from '../lib/json/lenient.js'
import { objectsOf, fieldsOf, isObject, type Fields } from '../lib/data/plain-data.js'
import { revision } from '../store/index.js'
import { checkFields } from '../model/catalog/check-fields.js'
import { nodeFields } from '../model/catalog/node-fields.js'
import { serviceFields } from '../model/catalog/service-fields.js'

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

/** Placeholder revisions for an object that has not been written yet. */
const unwritten = { created: revision(1), modified: revision(1) }

export const policyOf = (fields: Fields): Policy => ({ ...policyFields.fromApi(fields), ...unwritten })

export const roleOf = (fields: Fields): Role => ({
  id: text(fields.ID),
  name: text(fields.Name),
  description: text(fields.Description),
  ...grantsOf(fields),
  ...unwritten,
})

/** Returns why a prepared query cannot be imported, or undefined if it can. */
export function queryProblem(fields: Fields): string | undefined {
  const { Peer, SamenessGroup, Failover } = fieldsOf(fields.Service)
  const scopes = [Peer, SamenessGroup, ...objectsOf(fieldsOf(Failover).Targets).map(target => target.Peer)]
  return scopes.some(name => text(name) !== '') ? 'uses cluster peering, which muster does not support' : undefined
}

const grantsOf = (fields: Fields): Grants => ({ policies: ids(fields.Policies), ...identitiesFromApi(fields) })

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

export const authMethodOf = (fields: Fields): AuthMethodRequest =>
  authMethodFromApi(fields, nanoseconds(fields.MaxTokenTTL))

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
