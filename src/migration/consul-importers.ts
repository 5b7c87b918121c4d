import { randomUUID } from 'node:crypto'
import { isUtf8 } from 'node:buffer'
import { readStoredRules } from '../policy/index.js'
import { replicateObjects } from '../acl/replication/index.js'
import { bindingRuleFromApi, createBindingRule, putLegacyToken, setAuthMethod } from '../acl/store/index.js'
import {
  createQuery,
  queryFromApi,
  createSession,
  kvCopy,
  register,
  setAutopilot,
  type CatalogCommand,
} from '../catalog/index.js'
import { anonymousAccessor } from '../model/acl/access.js'
import { milliseconds } from '../lib/time/duration.js'
import { number, text } from '../lib/json/lenient.js'
import { fieldsOf, type Fields } from '../lib/data/plain-data.js'
import { sameName } from '../lib/text/same-name.js'
import { assertSelector } from '../acl/auth/index.js'
import {
  authMethodOf,
  autopilotOf,
  policyOf,
  queryProblem,
  registrationOf,
  roleOf,
  sessionOf,
  tokenOf,
} from './consul-objects.js'
import { exportedCopyReason, isExportedCopy } from './export/mark.js'

export interface ImportContext {
  /** Wall-clock milliseconds, for token expiry. */
  readonly now: number
  /** The target datacenter; '' for any. */
  readonly datacenter: string
  /** The source datacenter; '' if unknown. */
  readonly source: string
}

export interface RecordImporter {
  /** Human-readable name of the object type. */
  readonly typeName: string
  readonly nameOf: (fields: Fields) => string
  /** Returns the command that writes the object, or the reason to skip it. */
  readonly toCommand: (fields: Fields, context: ImportContext) => CatalogCommand<unknown> | string
  /** The language of the object's `Rules`, if it has any. */
  readonly rules?: 'current' | 'legacy'
}

const byName = ({ Name }: Fields): string => text(Name)

/** Plain services have an empty kind or `typical`; all others belong to the service mesh. */
const isMesh = (kind: string): boolean => kind !== '' && kind !== 'typical'
const meshUnsupported = 'service mesh data, which muster does not support'

const registration: RecordImporter = {
  typeName: 'registration',
  nameOf: ({ Node, Service, Check }) =>
    [Node, fieldsOf(Service).ID, fieldsOf(Check).CheckID].map(text).filter(Boolean).join('/'),
  toCommand: fields => {
    if (isExportedCopy({ ID: fields.ID, Meta: fields.NodeMeta })) return exportedCopyReason
    return isMesh(text(fieldsOf(fields.Service).Kind)) ? meshUnsupported : register(registrationOf(fields))
  },
}

const key: RecordImporter = {
  typeName: 'key',
  nameOf: ({ Key }) => keyName(Key),
  toCommand: ({ Key, Value, Flags, Session, LockIndex }) => {
    if (!Buffer.isBuffer(Key) || !isUtf8(Key)) return 'name is not valid UTF-8'
    const flags = typeof Flags === 'bigint' ? Flags : BigInt(number(Flags, 0))
    const value = Buffer.isBuffer(Value) ? Value : Buffer.alloc(0)
    return kvCopy({ key: Key.toString(), flags, value }, { session: text(Session), lockIndex: number(LockIndex, 0) })
  },
}

const keyName = (value: unknown): string => (Buffer.isBuffer(value) ? value.toString() : '')

const token: RecordImporter = {
  typeName: 'token',
  rules: 'legacy',
  // Use the accessor so that the secret is never printed.
  nameOf: ({ AccessorID }) => text(AccessorID),
  toCommand: (fields, { now, datacenter, source }) => {
    const read = tokenOf(fields)
    const copy = { ...read, accessor: read.accessor === '' ? randomUUID() : read.accessor }
    if (copy.secret === '') return 'without a secret'
    if (text(fields.AuthMethod) !== '') return 'created by a login; the holder must log in again'
    if (copy.expirationTime !== undefined && copy.expirationTime <= now) return 'expired'
    if (
      copy.local
      && copy.accessor !== anonymousAccessor
      && source !== ''
      && datacenter !== ''
      && !sameName(source, datacenter)
    )
      return `valid in datacenter ${source} only`
    return replicateObjects.tokens({ upserts: [copy], deletes: [] })
  },
}

/** Importers by record type, in dependency order. */
export const recordImporters: ReadonlyMap<string, RecordImporter> = new Map<string, RecordImporter>([
  ['Register', registration],
  [
    'Session',
    {
      typeName: 'session',
      nameOf: ({ ID }) => text(ID),
      toCommand: fields => createSession(sessionOf(fields), milliseconds(0)),
    },
  ],
  ['KVS', key],
  [
    'PreparedQuery',
    {
      typeName: 'prepared query',
      nameOf: byName,
      toCommand: fields => queryProblem(fields) ?? createQuery(queryFromApi(fields)),
    },
  ],
  [
    'Autopilot',
    { typeName: 'autopilot configuration', nameOf: () => '', toCommand: fields => setAutopilot(autopilotOf(fields)) },
  ],
  [
    'ACLPolicy',
    {
      typeName: 'policy',
      rules: 'current',
      nameOf: byName,
      toCommand: fields => replicateObjects.policies({ upserts: [policyOf(fields)], deletes: [] }),
    },
  ],
  [
    'ACLRole',
    {
      typeName: 'role',
      nameOf: byName,
      toCommand: fields => replicateObjects.roles({ upserts: [roleOf(fields)], deletes: [] }),
    },
  ],
  [
    'ACLAuthMethod',
    { typeName: 'auth method', nameOf: byName, toCommand: fields => setAuthMethod(authMethodOf(fields), randomUUID()) },
  ],
  [
    'ACLBindingRule',
    {
      typeName: 'binding rule',
      nameOf: ({ ID }) => text(ID),
      toCommand: fields => createBindingRule(bindingRuleFromApi(fields), assertSelector),
    },
  ],
  ['ACLToken', token],
  [
    'ACL',
    {
      typeName: 'legacy token',
      nameOf: byName,
      toCommand: (fields, { now }) =>
        putLegacyToken(
          { id: text(fields.ID), name: text(fields.Name), type: text(fields.Type), rules: text(fields.Rules) },
          randomUUID(),
          now,
          readStoredRules,
        ),
    },
  ],
])

/** The reason to skip each known but unsupported record type. Unlisted types come from newer Consul versions. */
export const skippedTypes: ReadonlyMap<string, string> = new Map([
  ...['Intention', 'ConnectCA', 'ConnectCAProviderState', 'ConnectCAConfig', 'ConnectCALeaf', 'ConfigEntry'].map(
    type => [type, meshUnsupported] as const,
  ),
  ...['ServiceVirtualIP', 'FreeVirtualIP', 'KindServiceNames', 'UpdateVirtualIP', 'FederationState'].map(
    type => [type, meshUnsupported] as const,
  ),
  ...['PeeringWrite', 'PeeringTrustBundleWrite', 'PeeringSecretsWrite'].map(type => [type, meshUnsupported] as const),
  ['Area', 'a Consul Enterprise feature'],
  ['CoordinateBatchUpdate', 'measured again by the agents'],
  ...['Tombstone', 'Index', 'ChunkingState', 'SystemMetadata', 'ACLBootstrap', 'Census', 'FeatureGate'].map(
    type => [type, 'internal Consul bookkeeping'] as const,
  ),
])
