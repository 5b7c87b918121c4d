// Copies tokens, roles and policies from the live state into a snapshot. Secrets and names stay unique.

import type { StoreEntry } from '../../store/index.js'
import { decodePolicy, decodeRole, decodeToken, encodePolicy, encodeRole, encodeToken } from '../acl/acl-codec.js'
import type { PolicyData, RoleData, Token } from '../acl/types.js'
import {
  aclClaimKey,
  aclOriginKey,
  aclPolicyKey,
  aclPolicyNameKey,
  aclRoleKey,
  aclRoleNameKey,
  aclTokenKey,
  declaredKey,
} from '../keys.js'
import { sameData } from '../../lib/data/plain-data.js'
import { contentHash } from '../acl/content-hash.js'
import type { Entries } from './entries.js'

interface NamedKind<Data> {
  readonly kind: 'policy' | 'role'
  readonly keyOf: (id: string) => string
  readonly nameKeyOf: (name: string) => string
  readonly decode: (entry: StoreEntry) => Data
  readonly encode: (data: Data) => Uint8Array
}

const policyKind: NamedKind<PolicyData> = {
  kind: 'policy',
  keyOf: aclPolicyKey,
  nameKeyOf: aclPolicyNameKey,
  decode: decodePolicy,
  encode: encodePolicy,
}
const roleKind: NamedKind<RoleData> = {
  kind: 'role',
  keyOf: aclRoleKey,
  nameKeyOf: aclRoleNameKey,
  decode: decodeRole,
  encode: encodeRole,
}

const keysOfToken = ({ accessor, secret }: Token): readonly string[] => [
  aclTokenKey(accessor),
  aclClaimKey(accessor.toLowerCase()),
  aclClaimKey(secret),
  aclOriginKey(declaredKey({ kind: 'token', id: accessor })),
]

export function deleteToken(saved: Entries, token: Token): void {
  for (const key of keysOfToken(token)) saved.delete(key)
}

/** In a secondary datacenter, the policies, roles and global tokens belong to the primary. */
export function copyReplicatedObjects(saved: Entries, live: Entries): void {
  for (const table of ['acl-policy', 'acl-policy-name', 'acl-role', 'acl-role-name'])
    for (const { key } of [...saved.ofTable(table), ...live.ofTable(table)]) saved.copy(live, key)
  for (const token of saved.rows('acl-token', decodeToken)) if (!token.local) deleteToken(saved, token)
  copyTokens(
    saved,
    live,
    live.rows('acl-token', decodeToken).filter(({ local }) => !local),
    false,
  )
}

interface Selection {
  readonly tokens: readonly Token[]
  /** The IDs of policies to copy even if none of the tokens links to them. */
  readonly policies: readonly string[]
  /** Whether the snapshot's object wins if both sides have the same ID, secret or name. */
  readonly prefersSaved: boolean
}

/** Copies live tokens with their roles and policies. Returns a note for each object that had to be renamed. */
export function copyAclObjects(saved: Entries, live: Entries, selection: Selection): readonly string[] {
  const { prefersSaved } = selection
  const linked = <Data>({ keyOf, decode }: NamedKind<Data>, ids: readonly string[]): readonly Data[] =>
    [...new Set(ids)].flatMap(id => (prefersSaved && saved.has(keyOf(id)) ? [] : (live.row(keyOf(id), decode) ?? [])))
  const tokens = copyTokens(saved, live, selection.tokens, prefersSaved)
  const roles = linked(
    roleKind,
    tokens.flatMap(token => token.roles),
  )
  const finalId = (id: string): string => (prefersSaved ? (savedTwin(saved, live, id) ?? id) : id)
  const policies = linked(
    policyKind,
    [selection, ...tokens, ...roles].flatMap(holder => holder.policies.map(finalId)),
  )

  // A link to a deleted object would grant its permissions again once the snapshot has brought the object back.
  const livePolicies = (ids: readonly string[]): readonly string[] =>
    ids.filter(id => live.has(aclPolicyKey(id))).map(finalId)
  for (const token of tokens) {
    const links = { policies: livePolicies(token.policies), roles: token.roles.filter(id => live.has(aclRoleKey(id))) }
    if (!sameData(links.policies, token.policies) || links.roles.length < token.roles.length)
      saved.put(aclTokenKey(token.accessor), encodeToken({ ...token, ...links }))
  }
  const sides = { saved, live, prefersSaved }
  return [
    ...copyNamed(sides, policyKind, policies),
    ...copyNamed(
      sides,
      roleKind,
      roles.map(role => ({ ...role, policies: livePolicies(role.policies) })),
    ),
  ]
}

/** Finds the snapshot's policy that differs from a live one only in its ID, as those of `muster init` do. */
function savedTwin(saved: Entries, live: Entries, id: string): string | undefined {
  const policy = live.row(aclPolicyKey(id), decodePolicy)
  if (policy === undefined) return undefined
  const otherId = saved.row(aclPolicyNameKey(policy.name), ({ value }) => Buffer.from(value).toString())
  const other = saved.row(aclPolicyKey(otherId ?? ''), decodePolicy)
  return other !== undefined && contentHash(other) === contentHash(policy) ? other.id : undefined
}

/** Returns the tokens that it has copied. */
function copyTokens(saved: Entries, live: Entries, tokens: readonly Token[], prefersSaved: boolean): readonly Token[] {
  const idsOf = ({ accessor, secret }: Token): readonly string[] => [accessor.toLowerCase(), secret]
  const byId = new Map(saved.rows('acl-token', decodeToken).flatMap(token => idsOf(token).map(id => [id, token])))
  const conflictsOf = (token: Token): readonly Token[] => idsOf(token).flatMap(id => byId.get(id) ?? [])
  const copied = tokens.filter(token => !prefersSaved || conflictsOf(token).length === 0)
  for (const token of copied.flatMap(conflictsOf)) deleteToken(saved, token)
  for (const token of copied) saved.copy(live, ...keysOfToken(token))
  return copied
}

/** If two objects have one name, both stay and one is renamed, so that no token's permissions change. */
function copyNamed<Data extends PolicyData | RoleData>(
  { saved, live, prefersSaved }: { readonly saved: Entries; readonly live: Entries; readonly prefersSaved: boolean },
  { kind, keyOf, nameKeyOf, decode, encode }: NamedKind<Data>,
  objects: readonly Data[],
): readonly string[] {
  const put = (data: Data): void => {
    saved.put(keyOf(data.id), encode(data))
    saved.put(nameKeyOf(data.name), Buffer.from(data.id))
  }
  for (const { id } of objects) {
    const previous = saved.row(keyOf(id), decode)
    if (previous !== undefined) saved.delete(nameKeyOf(previous.name))
    saved.copy(live, aclOriginKey(declaredKey({ kind, id })))
  }
  return objects.flatMap(object => {
    const otherId = saved.row(nameKeyOf(object.name), ({ value }) => Buffer.from(value).toString())
    const other = saved.row(keyOf(otherId ?? ''), decode)
    put(object)
    if (other === undefined) return []
    const [named, renamed]: readonly [Data, Data] = prefersSaved ? [other, object] : [object, other]
    // A name has at most 128 characters.
    const name = `${renamed.name.slice(0, 119)}-${renamed.id.slice(-8)}`
    put(named)
    put({ ...renamed, name })
    return `the ${prefersSaved ? 'retained' : "snapshot's"} ${kind} ${renamed.name} is now named ${name}, because another ${kind} has its name`
  })
}
