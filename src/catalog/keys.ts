import { createHash } from 'node:crypto'
import { MusterError } from '../lib/errors.js'
import { lengthError, maxIdBytes, maxKvKeyBytes, maxNodeBytes } from '../model/catalog/name-limits.js'
import { compareText } from '../lib/text/text-order.js'

/**
 * Store keys have the form `<table>/<component>/...`. Node names are lowercased, since they are case-insensitive.
 * Components are escaped so that `/` is always a separator and every key is printable, valid UTF-8. Keys that exist in
 * thousands use `join`, because V8 keeps the result of a template literal as a rope.
 */
export const nodeKey = (node: string): string => `node/${escape(node.toLowerCase())}`
/** Service IDs are case-sensitive: an agent may run both `web` and `WEB`. */
export const serviceKey = (node: string, id: string): string =>
  ['service', escape(node.toLowerCase()), escape(id)].join('/')
export const checkKey = (node: string, id: string): string =>
  ['check', escape(node.toLowerCase()), escape(id)].join('/')

/** For the key of a node, service or check, returns the key of its node. */
export function owningNodeKey(key: string): string | undefined {
  const [, node] = /^(?:node|service|check)\/([^/]*)/.exec(key) ?? []
  return node === undefined ? undefined : `node/${node}`
}

export const coordinateKey = (node: string): string => ['coordinate', escape(node.toLowerCase())].join('/')

export const eventKey = (id: string): string => `event/${escape(id.toLowerCase())}`

export const queryKey = (id: string): string => `query/${escape(id.toLowerCase())}`
/** Reserves a prepared query's name. '' is the catch-all template. */
export const queryNameKey = (name: string): string => `query-name/${escape(name.toLowerCase())}`

/** The name is not escaped, since the key is only sorted, never split. */
export const kvKey = (key: string): string => `kv/${key}`
/** Stores the session that holds the lock on a KV entry. */
export const lockKey = (key: string): string => `lock/${key}`
/** Exists while a KV entry is in its lock delay. */
export const lockDelayKey = (key: string): string => `lock-delay/${key}`
/** No KV entry has this name, so its lock delay stands for a delay of all locks. */
export const allLocks = ''
export const sessionKey = (id: string): string => `session/${escape(id)}`
/**
 * Indexes a session under its node. Each session has its own key, so sessions can be created on one node concurrently.
 */
export const nodeSessionKey = (node: string, id: string): string =>
  ['guard', 'node', escape(node.toLowerCase()), escape(id)].join('/')
/**
 * Guard key written with each lock and bound query of a session, so that a concurrent invalidation conflicts with them.
 * A session has several guards, selected by the lock or query name, so that its locks rarely conflict with each other.
 */
export const sessionGuardKey = (id: string, name: string): string => guardInBucket(id, bucketOf(name))

/** Guard key written when a node claims an ID, so that two nodes cannot claim it concurrently. */
export const nodeIdKey = (id: string): string => `guard/node-id/${escape(id.toLowerCase())}`

/** A member's record, by node ID. */
export const memberKey = (id: string): string => `member/${escape(id.toLowerCase())}`
/** Leased key that exists while a member is alive. */
export const aliveKey = (id: string): string => `alive/${escape(id.toLowerCase())}`
/** Leased key that expires when a failed or left member is due to be reaped. */
export const reapKey = (id: string): string => `reap/${escape(id.toLowerCase())}`
/** Exists while the node of a restored snapshot waits for its agent. */
export const awaitedNodeKey = (id: string): string => `awaited-node/${escape(id.toLowerCase())}`
/** Leased key held by the leader. Used where the Raft leader is not known. */
export const leaderKey = 'steward/holder'
export const autopilotKey = 'autopilot/configuration'
/** Stores what is mirrored from a Consul cluster. */
export const mirrorKey = 'mirror/source'
/** Stores what `muster import` has copied from other clusters. */
export const importsKey = 'imports/record'
/** Stores the secret that the servers of a cluster share. */
export const clusterKeyKey = 'cluster-key/secret'
export const clusterIdKey = 'cluster-id/id'
/** Leased key held by the server that restores a snapshot. */
export const restoreLockKey = 'restore-lock/holder'
/** Exists from the first change of a restore until a restore succeeds. */
export const incompleteRestoreKey = 'restore/incomplete'
export const wanServerKey = (datacenter: string, id: string): string =>
  ['wan', escape(datacenter), escape(id.toLowerCase())].join('/')

export const aclTokenKey = (accessor: string): string => `acl-token/${escape(accessor.toLowerCase())}`
/**
 * Reserves an accessor ID or secret, so that all of them are distinct. Hashed so that the key does not reveal a secret.
 */
export const aclClaimKey = (id: string): string => `acl-claim/${createHash('sha256').update(id).digest('hex')}`
export const aclPolicyKey = (id: string): string => `acl-policy/${escape(id.toLowerCase())}`
/** Reserves a policy's name. */
export const aclPolicyNameKey = (name: string): string => `acl-policy-name/${escape(name.toLowerCase())}`
export const aclRoleKey = (id: string): string => `acl-role/${escape(id.toLowerCase())}`
/** Reserves a role's name. */
export const aclRoleNameKey = (name: string): string => `acl-role-name/${escape(name.toLowerCase())}`
export const aclMethodKey = (name: string): string => `acl-method/${escape(name.toLowerCase())}`
export const aclBindingRuleKey = (id: string): string => `acl-binding-rule/${escape(id.toLowerCase())}`
export const joinTokenKey = (id: string): string => `acl-join-token/${escape(id.toLowerCase())}`
export const enrollmentKey = (node: string): string => `acl-enrollment/${escape(node.toLowerCase())}`
export const revivedTokenKey = (id: string): string => `acl-revived/${escape(id.toLowerCase())}`
/** Identifies the management token in a server's files, by node ID. */
export const initialTokenKey = (server: string): string => `acl-initial/${escape(server.toLowerCase())}`
/** Identifies a declared ACL object in the origins table. */
export const declaredKey = ({ kind, id }: { readonly kind: string; readonly id: string }): string => `${kind}/${id}`
/** The origin record of a declared ACL object. `object` comes from {@link declaredKey}. */
export const aclOriginKey = (object: string): string => `acl-origin/${escape(object.toLowerCase())}`
/** The origin record of any other declared object. The ID is not escaped, like the name of a KV entry. */
export const originKey = (type: string, id: string): string => ['origin', type, id].join('/')
/** The digest of what one server declares in a section of its config files. */
export const digestKey = (section: string, server: string): string =>
  `digest/${section}/${escape(server.toLowerCase())}`
/** What the config files have declared in a section in the past. */
export const historyKey = (section: string): string => `declared-history/${section}`
/** Stores the status of ACL replication from a datacenter. */
export const aclReplicationKey = (datacenter: string): string => `acl-copy/${escape(datacenter.toLowerCase())}`
/** Exists once the ACL system is bootstrapped. Its revision is the reset index. */
export const aclBootstrapKey = 'acl-bootstrap/done'

/** The keys from `from` (inclusive) to `to` (exclusive). */
export interface KeyRange {
  readonly from: string
  readonly to: string
}

export const servicesRange = (node: string): KeyRange => prefixRange(`service/${escape(node.toLowerCase())}/`)
export const checksRange = (node: string): KeyRange => prefixRange(`check/${escape(node.toLowerCase())}/`)

/**
 * The {@link nodeSessionKey} keys of a node. Invalidating its sessions relies on this range to detect one that is
 * created concurrently.
 */
export const nodeSessionsRange = (node: string): KeyRange => prefixRange(`guard/node/${escape(node.toLowerCase())}/`)

/** The {@link sessionGuardKey} keys of a session. */
export const sessionGuardsRange = (id: string): KeyRange => prefixRange(`guard/session/${escape(id)}/`)
/** Lists every possible {@link sessionGuardKey} of a session. */
export const sessionGuardKeys = (id: string): readonly string[] =>
  Array.from({ length: sessionGuards }, (_, bucket) => guardInBucket(id, bucket))

export const digestsRange = (section: string): KeyRange => prefixRange(`digest/${section}/`)

export const aclBindingRulesRange = prefixRange('acl-binding-rule/')

const sessionGuards = 64

const guardInBucket = (id: string, bucket: number): string => ['guard', 'session', escape(id), String(bucket)].join('/')

function bucketOf(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return (hash >>> 0) % sessionGuards
}

/** Returns the range of keys with a non-empty prefix. `to` is the next string in byte order that lacks the prefix. */
export function prefixRange(prefix: string): KeyRange {
  const points = [...prefix]
  for (let last = points.pop(); last !== undefined; last = points.pop()) {
    const code = last.codePointAt(0) ?? 0
    if (code < 0x10ffff)
      return { from: prefix, to: points.join('') + String.fromCodePoint(code === 0xd7ff ? 0xe000 : code + 1) }
  }
  return { from: prefix, to: '' }
}

/** An empty `to` means no upper bound. */
export const inRange = ({ from, to }: KeyRange, key: string): boolean =>
  compareText(key, from) >= 0 && (to === '' || compareText(key, to) < 0)

/** Returns the part of a key before its first `/`. */
export function tableOf(key: string): string {
  const slash = key.indexOf('/')
  return slash < 0 ? key : key.slice(0, slash)
}

/** Returns the components of a key after its table, unescaped. Names that ignore case are in lower case. */
export const keyComponents = (key: string): readonly string[] =>
  key
    .split('/')
    .slice(1)
    .map(component =>
      component.replace(/%(u[0-9a-f]{4}|[0-9a-f]{2})/g, (_, code: string) =>
        String.fromCharCode(Number.parseInt(code.replace('u', ''), 16)),
      ),
    )

const unpairedSurrogate = '[\\ud800-\\udbff](?![\\udc00-\\udfff])|(?<![\\ud800-\\udbff])[\\udc00-\\udfff]'
const unsafe = new RegExp(`[%/\\u0000-\\u001f\\u007f-\\u009f]|${unpairedSurrogate}`, 'g')

/** Matches printable ASCII that needs no escaping, which is nearly every name. */
const plain = /^[ -$&-.0-~]*$/

function escape(component: string): string {
  if (plain.test(component)) return component
  return component.replace(unsafe, unit => {
    const code = unit.charCodeAt(0)
    return code < 0x100 ? `%${code.toString(16).padStart(2, '0')}` : `%u${code.toString(16)}`
  })
}

/** @throws MusterError CATALOG_NAME_TOO_LONG if the name would not fit in a key */
export const assertNodeName = (name: string): void => {
  assertLength('node name', name, maxNodeBytes)
}
/** @throws MusterError CATALOG_NAME_TOO_LONG if an ID or service name (`what`) would not fit in a key */
export const assertId = (what: string, id: string): void => {
  assertLength(what, id, maxIdBytes)
}
/** @throws MusterError CATALOG_NAME_TOO_LONG */
export const assertKvKey = (key: string): void => {
  assertLength('key', key, maxKvKeyBytes)
}

/** Whether the key is within the length limit. */
export const isKvKey = (key: string): boolean => lengthError('key', key, maxKvKeyBytes) === undefined

function assertLength(what: string, text: string, limit: number): void {
  const problem = lengthError(what, text, limit)
  if (problem !== undefined) throw new MusterError('CATALOG_NAME_TOO_LONG', problem, { status: 400 })
}
