import { declaredAclKinds, type DeclaredAclKind, type DeclaredAclObject } from '../../policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import type { CatalogReads, CatalogWrites, Topic } from '../../catalog/api.js'
import { putDeclaredObject, declaredId, removeDeclaredObject, type DeclareAclDeps } from './commands/declare.js'
import { declaredKey } from '../../catalog/keys.js'
import type { AclOrigin } from '../../catalog/acl/types.js'

/** A declared ACL object and its position, such as `conf/acl.hcl:4`. */
export interface DeclaredAclEntry {
  readonly definition: DeclaredAclObject
  readonly location: string
}

/** The ACL objects that this server's config files currently declare. */
export interface DeclaredAclSource {
  readonly entries: readonly DeclaredAclEntry[]
  /** Resolves when the files no longer match {@link entries}. */
  readonly changed: Promise<void>
}

export interface AclReconcilerDeps extends Omit<DeclareAclDeps, 'location' | 'now'> {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  readonly source: DeclaredAclSource
  readonly clock: Clock
  /** Called when an object was written or deleted. */
  readonly onDone: (
    action: 'written' | 'deleted',
    object: DeclaredAclEntry['definition'] | AclOrigin,
    location: string,
  ) => void
  /** Called when an object could not be reconciled. It will be retried. */
  readonly onError: (object: DeclaredAclEntry['definition'] | AclOrigin, location: string, error: unknown) => void
}

/** Minimum milliseconds between rounds, since every login changes the token table. */
const minWait = 200
/** Poll interval for secret files, in milliseconds. */
const maxWait = 60_000
/** Retry delay in milliseconds. A secret file may appear shortly after its declaration. */
const retryWait = 5000

/**
 * Keeps declared ACL objects in sync with the config files. Applies the difference at the start and whenever the files
 * or the objects change. Objects created through the API are left alone. Runs on the leader until `closed`.
 */
export async function reconcileDeclaredAcls(deps: AclReconcilerDeps, closed: AbortSignal): Promise<void> {
  while (!closed.aborted) {
    const { changed } = deps.source
    const seen = topicsOf(deps.catalog).map(topic => ({ topic, index: topic.index }))
    const isDone = await reconcileOnce(deps, closed)
    await pause(deps.clock, minWait, closed)
    const next = new AbortController()
    const signal = AbortSignal.any([closed, next.signal])
    const wait = isDone ? maxWait : retryWait
    await Promise.race([changed, ...seen.map(({ topic, index }) => deps.catalog.wait(topic, index, wait, signal))])
    next.abort()
  }
}

/** Returns the declared objects that have not been written yet. */
export const unwrittenAclEntries = (
  { aclOrigins }: Pick<CatalogReads, 'aclOrigins'>,
  entries: readonly DeclaredAclEntry[],
): readonly DeclaredAclEntry[] => entries.filter(({ definition }) => aclOrigins.get(keyOf(definition)) === undefined)

const keyOf = (definition: DeclaredAclObject): string =>
  declaredKey({ kind: definition.kind, id: declaredId(definition) })

const topicsOf = ({ policies, roles, authMethods, bindingRules, tokens, aclOrigins }: CatalogReads): readonly Topic[] =>
  [policies, roles, authMethods, bindingRules, tokens, aclOrigins].map(({ topics }) => topics.all())

/** Returns false if any write failed. */
async function reconcileOnce(deps: AclReconcilerDeps, closed: AbortSignal): Promise<boolean> {
  const { catalog, source, clock } = deps
  const declared = [...source.entries].sort((a, b) => rank(a.definition.kind) - rank(b.definition.kind))
  const keys = new Set(declared.map(({ definition }) => keyOf(definition)))
  const undeclared = catalog.aclOrigins
    .all()
    .filter(origin => !keys.has(declaredKey(origin)) && mayDelete(origin, deps))
    .sort((a, b) => rank(b.kind) - rank(a.kind))
  let isDone = true
  const attempt = async (
    object: DeclaredAclObject | AclOrigin,
    location: string,
    write: () => Promise<'written' | 'deleted' | undefined>,
  ): Promise<void> => {
    if (closed.aborted) return
    try {
      const done = await write()
      if (done !== undefined) deps.onDone(done, object, location)
    } catch (error) {
      isDone = false
      if (!isClosed(error)) deps.onError(object, location, error)
    }
  }
  const remove = async (origin: AclOrigin): Promise<void> =>
    attempt(origin, origin.location, async () => {
      await catalog.execute(removeDeclaredObject(origin))
      return 'deleted'
    })
  // Delete tokens first, since another token may reuse the secret. Delete other objects last, since they may still be
  // referenced.
  for (const origin of undeclared) if (origin.kind === 'token') await remove(origin)
  for (const { definition, location } of declared)
    await attempt(definition, location, async () => {
      const command = putDeclaredObject(definition, { ...deps, location, now: clock.now() })
      return (await catalog.execute(command)).result ? 'written' : undefined
    })
  for (const origin of undeclared) if (origin.kind !== 'token') await remove(origin)
  return isDone
}

const rank = (kind: DeclaredAclKind): number => declaredAclKinds.indexOf(kind)

/**
 * Whether this server may delete an object that its files do not declare. A server with no ACL declarations leaves
 * those of other servers alone, since it may be the leader only briefly.
 */
const mayDelete = ({ server }: AclOrigin, deps: AclReconcilerDeps): boolean =>
  deps.source.entries.length > 0 || server === deps.server

const isClosed = (error: unknown): boolean => error instanceof MusterError && error.code.endsWith('_CLOSED')
