import { createHash } from 'node:crypto'
import { MusterError } from '../../common/errors.js'
import { revision, type Entry } from '../../store/index.js'
import type { CatalogReads } from '../api.js'
import { decodePolicy, decodeRole, decodeToken, encodePolicy, encodeRole, encodeToken } from './acl-codec.js'
import type { CopiedKind } from './copy-state.js'
import { isLive } from './live.js'
import { managementPolicyId, type Policy, type Role, type Token, type TokenData } from './types.js'

/** Objects of one kind, as they are read in one datacenter and written in another. */
export interface CopiedObjects {
  readonly policies: Policy
  readonly roles: Role
  readonly tokens: Token
}

/** An object by its id, with a hash of all that it says: the same in every datacenter that has it so. */
export type ListedObject = readonly [id: string, hash: string]

type AclState = Pick<CatalogReads, 'policies' | 'roles' | 'tokens' | 'authMethods'>

/** Objects of a kind on their way between datacenters. */
interface Copying<Row> {
  readonly table: (state: AclState) => { all(): readonly Row[]; get(id: string): Row | undefined }
  /** Whether an object is one of all datacenters, at a time in ms since 1970; all are unless given. */
  readonly isCopied?: (row: Row, state: AclState, now: number) => boolean
  readonly idOf: (row: Row) => string
  readonly encode: (row: Row) => Uint8Array
  readonly decode: (entry: Entry) => Row
}

/** A token as other datacenters have it: they know nothing of the auth method that it comes from but its name. */
const abroad = (token: Token): TokenData =>
  token.login === undefined ? token : { ...token, login: { ...token.login, instance: '' } }

const copying: { readonly [Kind in CopiedKind]: Copying<CopiedObjects[Kind]> } = {
  policies: { table: ({ policies }) => policies, idOf: ({ id }) => id, encode: encodePolicy, decode: decodePolicy },
  roles: { table: ({ roles }) => roles, idOf: ({ id }) => id, encode: encodeRole, decode: decodeRole },
  tokens: {
    table: ({ tokens }) => tokens,
    isCopied: (token, state, now) => !token.local && isLive(state, token, now),
    idOf: ({ accessor }) => accessor,
    encode: token => encodeToken(abroad(token)),
    decode: decodeToken,
  },
}

/** Hashes of objects as long as they are in memory: an object in memory never changes. */
const hashes = new WeakMap<object, string>()

/**
 * All objects of a kind that belong to all datacenters, each with the hash of its content.
 * @param now in ms since 1970, by which tokens expire
 */
export const listCopied = <Kind extends CopiedKind>(
  state: AclState,
  kind: Kind,
  now: number,
): readonly ListedObject[] => listed(copying[kind], state, now)

function listed<Row extends object>(
  { table, isCopied = () => true, idOf, encode }: Copying<Row>,
  state: AclState,
  now: number,
): readonly ListedObject[] {
  const rows = table(state)
    .all()
    .filter(row => isCopied(row, state, now))
  return rows.map(row => {
    let hash = hashes.get(row)
    if (hash === undefined) {
      hash = createHash('sha256').update(encode(row)).digest('base64url').slice(0, hashLength)
      hashes.set(row, hash)
    }
    return [idOf(row), hash]
  })
}

/** 128 bits, in characters of base64. */
const hashLength = 22

/** The content of those objects that are there, as {@link readCopied} reads it. */
export const writeCopied = <Kind extends CopiedKind>(
  state: AclState,
  kind: Kind,
  ids: readonly string[],
  now: number,
): readonly string[] => written(copying[kind], state, ids, now)

const written = <Row extends object>(
  { table, isCopied = () => true, encode }: Copying<Row>,
  state: AclState,
  ids: readonly string[],
  now: number,
): readonly string[] =>
  ids
    .flatMap(id => table(state).get(id) ?? [])
    .filter(row => isCopied(row, state, now))
    .map(row => Buffer.from(encode(row)).toString())

/** Objects that another datacenter wrote. @throws MusterError ACL_COPY_UNREADABLE */
export const readCopied = <Kind extends CopiedKind>(kind: Kind, body: string): readonly CopiedObjects[Kind][] => {
  const { decode, idOf } = copying[kind]
  return readList(body).map(text => {
    const value = Buffer.from(typeof text === 'string' ? text : '')
    const row = decode({ key: kind, value, created: revision(1), modified: revision(1) })
    if (idOf(row) === '') throw unreadable()
    return row
  })
}

/** A list that another datacenter made with {@link listCopied}. @throws MusterError ACL_COPY_UNREADABLE */
export const readListed = (body: string): readonly ListedObject[] =>
  readList(body).map(item => {
    const [id, hash] = (Array.isArray(item) ? item : []) as readonly unknown[]
    if (typeof id !== 'string' || typeof hash !== 'string') throw unreadable()
    return [id, hash]
  })

function readList(body: string): readonly unknown[] {
  let list: unknown
  try {
    list = JSON.parse(body)
  } catch {
    // The parser's own message quotes the text, which has secrets.
    throw unreadable()
  }
  if (!Array.isArray(list)) throw unreadable()
  return list
}

const unreadable = (): MusterError =>
  new MusterError('ACL_COPY_UNREADABLE', 'the primary datacenter did not return a valid list of ACL objects', {
    hint: 'run muster versions that are at most one apart in the two datacenters',
  })

/** Whether there is anything to copy yet: what is builtin is written a moment after a datacenter has begun. */
export const isFounded = ({ policies }: Pick<CatalogReads, 'policies'>): boolean =>
  policies.get(managementPolicyId) !== undefined

/** What has to be done so that one datacenter has what another has. */
export interface CopyDifference {
  /** Objects that are missing or say something else, by id, each with its hashes here and there. */
  readonly wanted: ReadonlyMap<string, string>
  /** Ids of what there should not be. */
  readonly surplus: readonly string[]
}

/**
 * The difference between the objects here and those of the primary datacenter: equal lists make none.
 * @param settled what still differed once it was copied, since neighbouring versions write it in different ways
 */
export function copyDifference(
  here: readonly ListedObject[],
  there: readonly ListedObject[],
  settled: CopyDifference['wanted'] = new Map(),
): CopyDifference {
  const present = new Map(here)
  const known = new Set(there.map(([id]) => id))
  const differing = there
    .filter(([id, hash]) => present.get(id) !== hash)
    .map(([id, hash]) => [id, `${present.get(id) ?? ''} ${hash}`] as const)
  return {
    wanted: new Map(differing.filter(([id, hashes]) => settled.get(id) !== hashes)),
    surplus: here.filter(([id]) => !known.has(id)).map(([id]) => id),
  }
}
