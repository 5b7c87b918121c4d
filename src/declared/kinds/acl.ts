import { assertSelector } from '../../acl/auth/index.js'
import { declaredId, putDeclaredObject, removeDeclaredObject } from '../../acl/store/index.js'
import { declaredLocation, type AclOrigin, type Topic } from '../../catalog/index.js'
import { fileAndLine, type Declared, type DeclaredAccessEntry } from '../../config/index.js'
import { declaredAclKinds, type DeclaredAclKind, type DeclaredAclObject } from '../../policy/index.js'
import { digestOf, hashOf } from '../digest.js'
import { type Change, type DeclaredKind, type DeclaredLoad, type Failure, type KindDeps } from '../kind.js'
import { readSecretFile } from './secret-file.js'

/** Grace period for the leader, whose files may be updated slightly later than this server's. */
const graceMs = 10_000

/** `acl.declared`. The leader's files apply at once, so that a revocation is not held up. */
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

  constructor(deps: KindDeps) {
    this.#deps = deps
  }

  update({ declared: { access }, settings }: DeclaredLoad): void {
    if (access === this.#declared || !settings.acl.enabled) return
    this.#declared = access
    this.#entries = [...access.values()]
    this.#changedAt = this.#deps.clock.monotonic()
    this.#deps.onChange()
  }

  digest(): string {
    return digestOf(this.#entries.map(({ definition }) => hashOf(comparable(definition))))
  }

  difference(): readonly (readonly Change[])[] {
    const { catalog, server, clock } = this.#deps
    if (this.#declared === undefined) return []
    const declared = new Set(this.#entries.map(({ definition }) => `${definition.kind}/${declaredId(definition)}`))
    // A server without ACL declarations leaves those of other servers alone, since it may be the leader only briefly.
    const undeclared = catalog.aclOrigins
      .all()
      .filter(origin => !declared.has(`${origin.kind}/${origin.id}`) && (declared.size > 0 || origin.server === server))
    const deletions = (kind: DeclaredAclKind): readonly Change[] =>
      undeclared.filter(one => one.kind === kind).map(deletion)
    const writes = (kind: DeclaredAclKind): readonly Change[] =>
      this.#entries.flatMap(({ definition, origin }): Change | [] => {
        if (definition.kind !== kind) return []
        const location = fileAndLine(origin)
        const command = putDeclaredObject(definition, {
          ...{ location, server, assertSelector, now: clock.now() },
          secretOf: ({ secretFile }) => readSecretFile(secretFile),
        })
        return { op: 'update', kind, name: definition.name, location, command }
      })
    // Tokens go first, since another token may reuse the secret. Other objects go last, since they may be referenced.
    const others = declaredAclKinds.filter(kind => kind !== 'token').reverse()
    return [deletions('token'), ...declaredAclKinds.map(writes), ...others.map(deletions)]
  }

  topics(): readonly Topic[] {
    const { policies, roles, authMethods, bindingRules, tokens, aclOrigins } = this.#deps.catalog
    const tables = this.#entries.length === 0 ? [] : [policies, roles, authMethods, bindingRules, tokens]
    return [aclOrigins, ...tables].map(({ topics }) => topics.all())
  }

  /** The objects that only this server declares, or that the leader rejects. */
  failures(): readonly Failure[] {
    const { catalog, clock } = this.#deps
    if (!catalog.loaded || clock.monotonic() - this.#changedAt < graceMs) return []
    return this.#entries
      .filter(({ definition }) => declaredLocation(catalog, definition.kind, declaredId(definition)) === undefined)
      .map(({ definition: { kind, name }, origin }) => ({
        ...{ code: 'acl-unapplied', kind, name, location: fileAndLine(origin), cause: 'it is not in the catalog' },
        remedy:
          "the leader applies only its own files: give all servers the same ACL files; the leader's problems say if it rejects the object",
      }))
  }
}

const deletion = (origin: AclOrigin): Change => {
  const { kind, name, location } = origin
  return { op: 'delete', kind, name, location, command: removeDeclaredObject(origin) }
}

/** Servers must agree on the secret of a token, and not on where it is. */
function comparable(definition: DeclaredAclObject): unknown {
  if (definition.kind !== 'token') return definition
  try {
    return { ...definition, secretFile: readSecretFile(definition.secretFile) }
  } catch {
    return { ...definition, secretFile: '' }
  }
}
