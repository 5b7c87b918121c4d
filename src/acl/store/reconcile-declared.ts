import { accessKinds, type AccessKind, type DeclaredAccess } from '../policy/index.js'
import type { Clock } from '../../lib/async/clock.js'
import { MusterError } from '../../lib/errors.js'
import { pause } from '../../lib/async/pause.js'
import type { CatalogReads, CatalogWrites, Topic } from '../../catalog/api.js'
import { declareAccess, declaredId, withdrawAccess, type DeclareAclDeps } from './commands/declare.js'
import { declaredKey } from '../../catalog/keys.js'
import type { AclOrigin } from '../../catalog/acl/types.js'

/** A declared ACL object and its position, such as `conf/acl.hcl:4`. */
export interface DeclaredAclEntry {
  readonly definition: DeclaredAccess
  readonly place: string
}

/** The ACL objects that this server's config files currently declare. */
export interface DeclaredAccessSource {
  readonly entries: readonly DeclaredAclEntry[]
  /** Resolves when the files no longer match {@link entries}. */
  readonly changed: Promise<void>
}

export interface AclReconcilerDeps extends Omit<DeclareAclDeps, 'place' | 'now'> {
  readonly catalog: CatalogReads & Pick<CatalogWrites, 'execute'>
  readonly source: DeclaredAccessSource
  readonly clock: Clock
  /** Called when an object was written or deleted. */
  readonly onDone: (
    what: 'written' | 'deleted',
    object: DeclaredAclEntry['definition'] | AclOrigin,
    place: string,
  ) => void
  /** Called when an object could not be reconciled. It will be retried. */
  readonly onFault: (object: DeclaredAclEntry['definition'] | AclOrigin, place: string, error: unknown) => void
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
    const end = AbortSignal.any([closed, next.signal])
    const wait = isDone ? maxWait : retryWait
    await Promise.race([changed, ...seen.map(({ topic, index }) => deps.catalog.wait(topic, index, wait, end))])
    next.abort()
  }
}

/** Returns the declared objects that have not been written yet. */
export const unwrittenAccess = (
  { aclOrigins }: Pick<CatalogReads, 'aclOrigins'>,
  entries: readonly DeclaredAclEntry[],
): readonly DeclaredAclEntry[] => entries.filter(({ definition }) => aclOrigins.get(keyOf(definition)) === undefined)

const keyOf = (definition: DeclaredAccess): string => declaredKey({ kind: definition.kind, id: declaredId(definition) })

const topicsOf = ({ policies, roles, authMethods, bindingRules, tokens, aclOrigins }: CatalogReads): readonly Topic[] =>
  [policies, roles, authMethods, bindingRules, tokens, aclOrigins].map(({ topics }) => topics.all())

/** Returns false if any write failed. */
async function reconcileOnce(deps: AclReconcilerDeps, closed: AbortSignal): Promise<boolean> {
  const { catalog, source, clock } = deps
  const wanted = [...source.entries].sort((a, b) => rank(a.definition.kind) - rank(b.definition.kind))
  const keys = new Set(wanted.map(({ definition }) => keyOf(definition)))
  const surplus = catalog.aclOrigins
    .all()
    .filter(noted => !keys.has(declaredKey(noted)) && isOurs(noted, deps))
    .sort((a, b) => rank(b.kind) - rank(a.kind))
  let isDone = true
  const attempt = async (
    object: DeclaredAccess | AclOrigin,
    place: string,
    write: () => Promise<'written' | 'deleted' | undefined>,
  ): Promise<void> => {
    if (closed.aborted) return
    try {
      const done = await write()
      if (done !== undefined) deps.onDone(done, object, place)
    } catch (error) {
      isDone = false
      if (!isClosed(error)) deps.onFault(object, place, error)
    }
  }
  const withdraw = async (noted: AclOrigin): Promise<void> =>
    attempt(noted, noted.place, async () => {
      await catalog.execute(withdrawAccess(noted))
      return 'deleted'
    })
  // Delete tokens first, since another token may reuse the secret. Delete other objects last, since they may still be
  // referenced.
  for (const noted of surplus) if (noted.kind === 'token') await withdraw(noted)
  for (const { definition, place } of wanted)
    await attempt(definition, place, async () => {
      const command = declareAccess(definition, { ...deps, place, now: clock.now() })
      return (await catalog.execute(command)).result ? 'written' : undefined
    })
  for (const noted of surplus) if (noted.kind !== 'token') await withdraw(noted)
  return isDone
}

const rank = (kind: AccessKind): number => accessKinds.indexOf(kind)

/**
 * Whether this server may delete an object that its files do not declare. A server with no ACL declarations leaves
 * those of other servers alone, since it may be the leader only briefly.
 */
const isOurs = ({ server }: AclOrigin, deps: AclReconcilerDeps): boolean =>
  deps.source.entries.length > 0 || server === deps.server

const isClosed = (error: unknown): boolean => error instanceof MusterError && error.code.endsWith('_CLOSED')
