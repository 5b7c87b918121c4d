import { createHash } from 'node:crypto'
import { MusterError } from '../../lib/errors.js'
import { revision, type StoreEntry } from '../../store/index.js'
import type { CatalogReads } from '../../catalog/api.js'
import {
  decodePolicy,
  decodeRole,
  decodeToken,
  encodePolicy,
  encodeRole,
  encodeToken,
} from '../../catalog/acl/acl-codec.js'
import type { ReplicatedKind } from '../../catalog/acl/replication-state.js'
import { isLive } from '../../catalog/acl/token-validity.js'
import { managementPolicyId, type Policy, type Role, type Token, type TokenData } from '../../catalog/acl/types.js'
import { tryParseJson } from '../../lib/data/plain-data.js'

export interface ReplicatedObjects {
  readonly policies: Policy
  readonly roles: Role
  readonly tokens: Token
}

/** An object's ID and content hash. Equal objects have the same hash in every datacenter. */
export type ListedObject = readonly [id: string, hash: string]

type AclState = Pick<CatalogReads, 'policies' | 'roles' | 'tokens' | 'authMethods'>

interface ReplicationSpec<Row> {
  readonly table: (state: AclState) => { all(): readonly Row[]; get(id: string): Row | undefined }
  /** Whether an object is replicated at time `now` (Unix milliseconds). Defaults to true. */
  readonly isReplicated?: (row: Row, state: AclState, now: number) => boolean
  readonly idOf: (row: Row) => string
  readonly encode: (row: Row) => Uint8Array
  readonly decode: (entry: StoreEntry) => Row
}

/** Clears the auth method instance, since other datacenters know only the method's name. */
const forReplication = (token: Token): TokenData =>
  token.login === undefined ? token : { ...token, login: { ...token.login, instance: '' } }

const replicationSpecs: { readonly [Kind in ReplicatedKind]: ReplicationSpec<ReplicatedObjects[Kind]> } = {
  policies: { table: ({ policies }) => policies, idOf: ({ id }) => id, encode: encodePolicy, decode: decodePolicy },
  roles: { table: ({ roles }) => roles, idOf: ({ id }) => id, encode: encodeRole, decode: decodeRole },
  tokens: {
    table: ({ tokens }) => tokens,
    isReplicated: (token, state, now) => !token.local && isLive(state, token, now),
    idOf: ({ accessor }) => accessor,
    encode: token => encodeToken(forReplication(token)),
    decode: decodeToken,
  },
}

/** Cached by object identity, since objects in memory are immutable. */
const hashes = new WeakMap<object, string>()

/**
 * Lists the replicated objects of a kind with their content hashes.
 * @param now Unix milliseconds, used to exclude expired tokens
 */
export function listReplicated<Kind extends ReplicatedKind>(
  state: AclState,
  kind: Kind,
  now: number,
): readonly ListedObject[] {
  const { table, isReplicated = () => true, idOf, encode } = replicationSpecs[kind]
  const rows = table(state)
    .all()
    .filter(row => isReplicated(row, state, now))
  return rows.map(row => {
    let hash = hashes.get(row)
    if (hash === undefined) {
      hash = createHash('sha256').update(encode(row)).digest('base64url').slice(0, hashLength)
      hashes.set(row, hash)
    }
    return [idOf(row), hash]
  })
}

/** 128 bits in base64 characters. */
const hashLength = 22

/** Encodes the requested objects that exist, for {@link decodeReplicated}. */
export function encodeReplicated<Kind extends ReplicatedKind>(
  state: AclState,
  kind: Kind,
  ids: readonly string[],
  now: number,
): readonly string[] {
  const { table, isReplicated = () => true, encode } = replicationSpecs[kind]
  return ids
    .flatMap(id => table(state).get(id) ?? [])
    .filter(row => isReplicated(row, state, now))
    .map(row => Buffer.from(encode(row)).toString())
}

/**
 * Decodes objects from the primary datacenter.
 * @throws MusterError ACL_COPY_UNREADABLE
 */
export const decodeReplicated = <Kind extends ReplicatedKind>(
  kind: Kind,
  body: string,
): readonly ReplicatedObjects[Kind][] => {
  const { decode, idOf } = replicationSpecs[kind]
  return readList(body).map(text => {
    const value = Buffer.from(typeof text === 'string' ? text : '')
    const row = decode({ key: kind, value, created: revision(1), modified: revision(1) })
    if (idOf(row) === '') throw unreadable()
    return row
  })
}

/**
 * Decodes the result of {@link listReplicated} from the primary datacenter.
 * @throws MusterError ACL_COPY_UNREADABLE
 */
export const readListed = (body: string): readonly ListedObject[] =>
  readList(body).map(item => {
    const [id, hash] = (Array.isArray(item) ? item : []) as readonly unknown[]
    if (typeof id !== 'string' || typeof hash !== 'string') throw unreadable()
    return [id, hash]
  })

function readList(body: string): readonly unknown[] {
  const list = tryParseJson(body)
  if (!Array.isArray(list)) throw unreadable()
  return list
}

const unreadable = (): MusterError =>
  new MusterError('ACL_COPY_UNREADABLE', 'the primary datacenter did not return a valid list of ACL objects', {
    hint: 'run muster versions that are at most one apart in the two datacenters',
  })

/**
 * Whether the built-in ACL objects exist. They are written shortly after a datacenter starts, and there is nothing to
 * replicate before that.
 */
export const hasBuiltinAcls = ({ policies }: Pick<CatalogReads, 'policies'>): boolean =>
  policies.get(managementPolicyId) !== undefined

/** The changes that bring this datacenter in line with the primary. */
export interface ReplicationDiff {
  /** Missing or different objects, by ID, each with its local and remote hash. */
  readonly upserts: ReadonlyMap<string, string>
  /** IDs of objects to delete. */
  readonly deletes: readonly string[]
}

/**
 * Compares the local objects with those of the primary datacenter.
 * @param ignored differences that remained after replication because adjacent versions encode the object differently
 */
export function replicationDiff(
  local: readonly ListedObject[],
  remote: readonly ListedObject[],
  ignored: ReplicationDiff['upserts'] = new Map(),
): ReplicationDiff {
  const present = new Map(local)
  const known = new Set(remote.map(([id]) => id))
  const differing = remote
    .filter(([id, hash]) => present.get(id) !== hash)
    .map(([id, hash]) => [id, `${present.get(id) ?? ''} ${hash}`] as const)
  return {
    upserts: new Map(differing.filter(([id, hashes]) => ignored.get(id) !== hashes)),
    deletes: local.filter(([id]) => !known.has(id)).map(([id]) => id),
  }
}
