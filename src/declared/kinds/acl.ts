import { assertSelector } from '../../acl/auth/index.js'
import { declaredId, putDeclaredObject, removeDeclaredObject } from '../../acl/store/index.js'
import { declaredLocation, type AclOrigin, type Policy, type Topic } from '../../catalog/index.js'
import { fileAndLine, type Declared, type DeclaredAccessEntry } from '../../config/index.js'
import {
  declaredAclKinds,
  type DeclaredAclKind,
  type DeclaredAclObject,
  type DefaultPolicy,
} from '../../policy/index.js'
import { digestOf, hashOf } from '../digest.js'
import type { Change, DeclaredEntry, DeclaredKind, DeclaredLoad, Dissent, Failure, KindDeps } from '../kind.js'
import { contentOf, keyOf, permissionsOf, storedObject, type AclObject } from './acl-permissions.js'
import { withoutRevoked, type RevocationFacts } from './acl-revocations.js'
import { readJoinTokenFile, readSecretFile } from './secret-file.js'
import { unlessThrows } from '../../lib/errors.js'

/** Grace period for the leader, whose files may be updated slightly later than this server's. */
const leaderCatchUpMs = 10_000

/**
 * `acl.declared`. The leader's files apply at once, so that a revocation is not held up. If the files grant a
 * permission that was revoked earlier, that permission waits until the other servers have the same files.
 */
export class DeclaredAcls implements DeclaredKind {
  readonly section = 'acl.declared'
  readonly noun = 'an ACL object'
  readonly resource = 'acl'
  readonly followsLeader = true
  readonly effectOfConflict = "the leader's files apply"
  readonly #deps: KindDeps
  #declared: Declared['access'] | undefined
  #entries: readonly DeclaredAccessEntry[] = []
  #changedAt = 0
  #defaultPolicy: DefaultPolicy = 'deny'
  /** The content hashes of the declared objects, and of the stored objects that these files declared earlier. */
  #contents: ReadonlySet<bigint> = new Set()
  /**
   * The permissions in each version of this server's files, by digest. An earlier version is retained while any server
   * still publishes its digest.
   */
  readonly #releases = new Map<string, ReadonlySet<bigint>>()
  readonly #policyPermissions = new WeakMap<Policy, readonly bigint[]>()

  constructor(deps: KindDeps) {
    this.#deps = deps
  }

  update({ declared: { access }, settings }: DeclaredLoad): void {
    this.#defaultPolicy = settings.acl.defaultPolicy
    if (access === this.#declared || !settings.acl.enabled) return
    this.#declared = access
    this.#entries = [...access.values()]
    this.#changedAt = this.#deps.clock.monotonic()
    this.#deps.onChange()
  }

  digest(): string {
    return digestOf(this.entries().map(({ hash }) => hash))
  }

  entries(): readonly DeclaredEntry[] {
    return this.#entries.map(({ definition, origin }) => ({
      kind: definition.kind,
      name: definition.name,
      location: fileAndLine(origin),
      hash: hashOf(comparable(definition)),
    }))
  }

  permissions(): readonly bigint[] {
    const { catalog } = this.#deps
    const stored = this.#stored()
    this.#rememberFiles(stored)
    return stored.flatMap(object => {
      // A policy can have thousands of rules.
      const policy = object.kind === 'policy' ? catalog.policies.named(object.name) : undefined
      const permissions = (policy && this.#policyPermissions.get(policy)) ?? permissionsOf(object)
      if (policy !== undefined) this.#policyPermissions.set(policy, permissions)
      return permissions
    })
  }

  difference(dissent?: Dissent): readonly (readonly Change[])[] {
    const { catalog, server } = this.#deps
    if (this.#declared === undefined) return []
    const entries = this.#entries.map(({ definition, origin }) => ({
      object: withSecret(definition),
      location: fileAndLine(origin),
    }))
    const declared = entries.map(({ object }) => object)
    const facts = dissent && this.#facts(dissent)
    const objects = facts === undefined ? declared : withoutRevoked(declared, facts)
    const permitted = new Map(objects.map(object => [keyOf(object), object]))
    const declaredKeys = new Set(declared.map(keyOf))
    // A server without ACL declarations leaves those of other servers alone, since it may be the leader only briefly.
    const origins = catalog.aclOrigins.all().filter(origin => entries.length > 0 || origin.server === server)
    const deletions = (kind: DeclaredAclKind): readonly Change[] =>
      origins.flatMap((origin): Change | [] => {
        const key = declaredKey(origin)
        if (origin.kind !== kind || (permitted.has(key) && declaredKeys.has(key))) return []
        return { ...deletion(origin), isHeld: permitted.has(key) }
      })
    const writes = (kind: DeclaredAclKind): readonly Change[] =>
      entries.flatMap(({ object, location }): readonly Change[] => {
        if (object.kind !== kind) return []
        const reduced = permitted.get(keyOf(object))
        const held = reduced === object ? [] : [{ ...this.#write(object, location), isHeld: true }]
        if (reduced === undefined || reduced === facts?.stored.get(keyOf(object))) return held
        return [...held, this.#write(reduced, location)]
      })
    // Tokens go first, since another token may reuse the secret. Other objects go last, since they may be referenced.
    const others = declaredAclKinds.filter(kind => kind !== 'token' && kind !== 'join-token').reverse()
    return [
      [...deletions('token'), ...deletions('join-token')],
      ...declaredAclKinds.map(writes),
      ...others.map(deletions),
    ]
  }

  topics(): readonly Topic[] {
    const { policies, roles, authMethods, bindingRules, tokens, joinTokens, aclOrigins } = this.#deps.catalog
    const tables = this.#entries.length === 0 ? [] : [policies, roles, authMethods, bindingRules, tokens, joinTokens]
    return [aclOrigins, ...tables].map(({ topics }) => topics.all())
  }

  /** The objects that only this server declares, or that the leader rejects. */
  failures(): readonly Failure[] {
    const { catalog, clock } = this.#deps
    if (!catalog.loaded || clock.monotonic() - this.#changedAt < leaderCatchUpMs) return []
    return this.#entries
      .filter(({ definition }) => declaredLocation(catalog, definition.kind, declaredId(definition)) === undefined)
      .map(({ definition: { kind, name }, origin }) => ({
        code: 'acl-unapplied',
        kind,
        name,
        location: fileAndLine(origin),
        cause: 'it is not in the catalog',
        remedy:
          'the leader applies only its own files: give all servers the same ACL files. If the leader rejects the object, the reason is in its list of problems',
      }))
  }

  #stored(): readonly AclObject[] {
    const { catalog } = this.#deps
    return catalog.aclOrigins.all().flatMap(origin => storedObject(catalog, origin) ?? [])
  }

  #rememberFiles(stored: readonly AclObject[]): void {
    const declared = this.#entries.map(({ definition }) => withSecret(definition))
    const retained = stored.map(contentOf).filter(hash => this.#contents.has(hash))
    this.#contents = new Set([...declared.map(contentOf), ...retained])
    const own = this.digest()
    const published = new Set([own, ...this.#deps.catalog.digests.of(this.section).map(({ digest }) => digest)])
    for (const digest of this.#releases.keys()) if (!published.has(digest)) this.#releases.delete(digest)
    if (!this.#releases.has(own)) this.#releases.set(own, new Set(declared.flatMap(permissionsOf)))
  }

  #facts(dissent: Dissent): RevocationFacts {
    const { history, policies } = this.#deps.catalog
    const present = new Set(this.permissions())
    // An object that moves to another file may be deleted in between, and then looks revoked. A permission therefore
    // counts as revoked only if the files of another server may lack it.
    const isLacked = (permission: bigint): boolean =>
      dissent.digests.some(digest => this.#releases.get(digest)?.has(permission) !== true)
    return {
      ...dissent,
      defaultPolicy: this.#defaultPolicy,
      stored: new Map(this.#stored().map(object => [keyOf(object), object])),
      isRevoked: permission =>
        !present.has(permission) && history.has(this.section, permission) && isLacked(permission),
      hasDeclared: stored => this.#contents.has(contentOf(stored)),
      rulesOf: name => policies.named(name)?.rules,
    }
  }

  #write(object: AclObject, location: string): Change {
    const { server, clock } = this.#deps
    const command = putDeclaredObject(object, {
      location,
      server,
      assertSelector,
      now: clock.now(),
      // Reading the file again reports why it cannot be read.
      secretOf: ({ secretFile }) => ('secret' in object && object.secret) || readSecretFile(secretFile),
      joinSecretOf: ({ secretFile }) =>
        object.kind === 'join-token' && object.secret !== ''
          ? { hash: object.secret, ca: object.ca }
          : readJoinTokenFile(secretFile),
    })
    return { op: 'update', kind: object.kind, name: object.name, location, command }
  }
}

const declaredKey = ({ kind, id }: AclOrigin): string => `${kind}/${id.toLowerCase()}`

const deletion = (origin: AclOrigin): Change => {
  const { kind, name, location } = origin
  return { op: 'delete', kind, name, location, command: removeDeclaredObject(origin) }
}

function withSecret(definition: DeclaredAclObject): AclObject {
  if (definition.kind === 'token')
    return { ...definition, secret: unlessThrows(() => readSecretFile(definition.secretFile)) ?? '' }
  if (definition.kind !== 'join-token') return definition
  const { hash = '', ca = '' } = unlessThrows(() => readJoinTokenFile(definition.secretFile)) ?? {}
  return { ...definition, secret: hash, ca }
}

/** Servers must agree on the secret of a token, and not on where it is. */
function comparable(definition: DeclaredAclObject): unknown {
  const object = withSecret(definition)
  return 'secret' in object ? { ...definition, secretFile: object.secret } : definition
}
