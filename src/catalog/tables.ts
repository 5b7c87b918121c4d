import { decodeAclOrigin, decodeAuthMethod, decodeBindingRule, decodePolicy, decodeRole } from './acl/acl-codec.js'
import { decodeEnrollment, decodeJoinToken } from './acl/enrollment-codec.js'
import { decodeReplicationState } from './acl/replication-state.js'
import { decodeInitialToken, decodeRevivedToken } from './acl/restore-records.js'
import {
  aclBindingRuleKey,
  aclBootstrapKey,
  aclReplicationKey,
  aclMethodKey,
  aclOriginKey,
  aclPolicyKey,
  aclRoleKey,
  aliveKey,
  autopilotKey,
  awaitedNodeKey,
  clusterKeyKey,
  coordinateKey,
  importsKey,
  declaredKey,
  enrollmentKey,
  incompleteRestoreKey,
  initialTokenKey,
  joinTokenKey,
  lockDelayKey,
  reapKey,
  restoreLockKey,
  revivedTokenKey,
  leaderKey,
} from './keys.js'
import { decodeAutopilot } from './members/member-codec.js'
import { decodeAwaitedNode } from './members/awaited-node.js'
import { decodeIncompleteRestore } from './restore/incomplete-restore.js'
import { CheckTable } from './tables/checks.js'
import { ClusterIdTable, decodeText } from './tables/cluster-id.js'
import { decodeCoordinate } from './tables/coordinates.js'
import { DigestTable } from './tables/digests.js'
import { EventTable } from './tables/events.js'
import { HistoryTable } from './tables/history.js'
import { decodeImportRecord } from './tables/imports.js'
import { KvTable } from './tables/kv.js'
import { LeaseMarkTable } from './tables/lease-marks.js'
import { LockTable } from './tables/locks.js'
import { MarkTable } from './tables/marks.js'
import { MemberTable } from './tables/members.js'
import { MirrorTable } from './tables/mirror.js'
import { NamedRows } from './tables/named-rows.js'
import { NodeTable } from './tables/nodes.js'
import { OriginTable } from './tables/origins.js'
import { QueryTable } from './tables/queries.js'
import { ServiceTable } from './tables/services.js'
import { SessionTable } from './tables/sessions.js'
import { IdTable } from './tables/id-table.js'
import { SingleRow } from './tables/single-row.js'
import type { ReadsOf, Table } from './tables/table.js'
import { TokenTable } from './tables/tokens.js'
import { WanServerTable } from './tables/wan-servers.js'
import type { Topics } from './topics.js'

/** The ACL tables other than tokens. */
const aclTables = (topics: Topics) => ({
  policies: new NamedRows(topics, {
    prefix: 'acl-policy',
    topic: 'acl-policies',
    keyOf: aclPolicyKey,
    decode: decodePolicy,
    idOf: ({ id }) => id,
    nameOf: ({ name }) => name,
  }),
  roles: new NamedRows(topics, {
    prefix: 'acl-role',
    topic: 'acl-roles',
    keyOf: aclRoleKey,
    decode: decodeRole,
    idOf: ({ id }) => id,
    nameOf: ({ name }) => name,
  }),
  /** An auth method's name is its ID. */
  authMethods: new IdTable(topics, {
    prefix: 'acl-method',
    topic: 'acl-auth-methods',
    keyOf: aclMethodKey,
    decode: decodeAuthMethod,
    idOf: ({ name }) => name,
  }),
  bindingRules: new IdTable(topics, {
    prefix: 'acl-binding-rule',
    topic: 'acl-binding-rules',
    keyOf: aclBindingRuleKey,
    decode: decodeBindingRule,
    idOf: ({ id }) => id,
  }),
  /** ACL objects declared in config files, by `declaredKey`. */
  aclOrigins: new IdTable(topics, {
    prefix: 'acl-origin',
    topic: 'acl-origins',
    keyOf: aclOriginKey,
    decode: decodeAclOrigin,
    idOf: declaredKey,
  }),
  /** ACL replication status, by source datacenter. */
  aclReplication: new IdTable(topics, {
    prefix: 'acl-copy',
    topic: 'acl-copies',
    keyOf: aclReplicationKey,
    decode: decodeReplicationState,
    idOf: ({ source }) => source,
  }),
})

const enrollmentTables = (topics: Topics) => ({
  /** `named` looks up the hash of a secret. */
  joinTokens: new NamedRows(topics, {
    prefix: 'acl-join-token',
    topic: 'acl-join-tokens',
    keyOf: joinTokenKey,
    decode: decodeJoinToken,
    idOf: ({ id }) => id,
    nameOf: ({ hash }) => hash,
  }),
  /** By node name. `named` looks up a node ID. */
  enrollments: new NamedRows(topics, {
    prefix: 'acl-enrollment',
    topic: 'acl-enrollments',
    keyOf: enrollmentKey,
    decode: decodeEnrollment,
    idOf: ({ node }) => node,
    nameOf: ({ nodeId }) => nodeId,
  }),
})

const restoreTables = (topics: Topics) => ({
  /** Its holder is a node name. */
  restoreLock: new LeaseMarkTable(topics, 'restore-lock', () => restoreLockKey),
  /** Has at most one row. */
  incompleteRestores: new IdTable(topics, {
    prefix: 'restore',
    topic: 'restores',
    keyOf: () => incompleteRestoreKey,
    decode: decodeIncompleteRestore,
    idOf: ({ server }) => server,
  }),
  /** By node ID. */
  initialTokens: new IdTable(topics, {
    prefix: 'acl-initial',
    topic: 'acl-initial-tokens',
    keyOf: initialTokenKey,
    decode: decodeInitialToken,
    idOf: ({ server }) => server,
  }),
  revivedTokens: new IdTable(topics, {
    prefix: 'acl-revived',
    topic: 'acl-revived-tokens',
    keyOf: revivedTokenKey,
    decode: decodeRevivedToken,
    idOf: ({ id }) => id,
  }),
})

/** The tables that the catalog and health endpoints read. */
export function registrationTables(topics: Topics) {
  const services: ServiceTable = new ServiceTable(topics, node => nodes.named(node) !== undefined)
  const nodes = new NodeTable(topics, services)
  const coordinates = new IdTable(topics, {
    prefix: 'coordinate',
    topic: 'coordinates',
    keyOf: coordinateKey,
    decode: decodeCoordinate,
    idOf: ({ node }) => node,
  })
  return { nodes, services, checks: new CheckTable(topics, services), coordinates }
}

export type RegistrationTables = ReturnType<typeof registrationTables>

/**
 * Creates the catalog's empty tables, keyed by the names that readers use. A table that updates another's topics or
 * joins with it takes that table as an argument.
 * @param tombstoneLimit maximum tombstones for deleted KV entries
 */
export function createTables(topics: Topics, tombstoneLimit?: number) {
  const registrations = registrationTables(topics)
  const locks = new LockTable()
  return {
    ...registrations,
    events: new EventTable(topics),
    queries: new QueryTable(topics),
    sessions: new SessionTable(topics),
    kv: new KvTable(topics, locks, tombstoneLimit),
    locks,
    /** By KV key. A marker exists during the lock delay after the holder's session was invalidated. */
    lockDelays: new MarkTable('lock-delay', lockDelayKey),
    /** Guard keys (see `keys.ts`), by full store key. */
    guards: new MarkTable('guard', storeKey => storeKey),
    members: new MemberTable(topics),
    /** By node ID. A marker exists until the member's lease lapses. */
    livenessMarkers: new LeaseMarkTable(topics, 'alive', aliveKey),
    /** By node ID. A marker exists until a failed or left member is due to be reaped. */
    reapMarks: new MarkTable('reap', reapKey),
    /** By node ID. */
    awaitedNodes: new IdTable(topics, {
      prefix: 'awaited-node',
      topic: 'awaited-nodes',
      keyOf: awaitedNodeKey,
      decode: decodeAwaitedNode,
      idOf: ({ id }) => id,
    }),
    /** The leader's lease, when the leader is elected through the store. */
    leaderLease: new LeaseMarkTable(topics, 'steward', () => leaderKey),
    autopilot: new SingleRow(topics, autopilotKey, decodeAutopilot),
    wanServers: new WanServerTable(topics),
    clusterId: new ClusterIdTable(topics),
    /** The secret with which the servers authenticate each other. Never log or expose it. Snapshots exclude it. */
    clusterKey: new SingleRow(topics, clusterKeyKey, decodeText),
    /** The Consul cluster that is mirrored during a migration. */
    mirror: new MirrorTable(topics),
    origins: new OriginTable(topics, registrations.services),
    digests: new DigestTable(topics),
    /** What imports have copied. The imported objects themselves are not marked. */
    imports: new SingleRow(topics, importsKey, decodeImportRecord),
    history: new HistoryTable(topics),
    tokens: new TokenTable(topics),
    ...aclTables(topics),
    ...enrollmentTables(topics),
    ...restoreTables(topics),
    /** The marker exists once the ACL system is bootstrapped. */
    aclBootstrap: new MarkTable('acl-bootstrap', () => aclBootstrapKey),
  } satisfies Record<string, Table>
}

export type Tables = ReturnType<typeof createTables>

export type TableReads = { readonly [Name in keyof Tables]: ReadsOf<Tables[Name]> }

/** Exposes each table as a property of `target`. */
export function exposeReads(target: object, tables: Tables): void {
  for (const [name, table] of Object.entries(tables))
    Object.defineProperty(target, name, { value: table, enumerable: true, configurable: true })
}

/** Base class with the properties of {@link exposeReads}. A load replaces them, so do not store one across turns. */
export const WithTables = class {
  constructor(tables: Tables) {
    exposeReads(this, tables)
  }
} as new (tables: Tables) => TableReads
