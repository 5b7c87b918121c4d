import { sameData } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { sameName } from '../../../lib/text/same-name.js'
import { declaredNodeId, sectionOfType, type DeclaredType, type OriginType } from '../../../model/catalog/declared.js'
import type { CatalogCommand } from '../../api.js'
import { bytes } from '../../fields.js'
import { originKey, prefixRange } from '../../keys.js'
import { nodeNamed } from '../../named-node.js'
import type { OriginData } from '../../tables/origins.js'
import { KeyDraft, type DraftReads } from '../kv/key-draft.js'

/** Whether config files may own objects of a type. If not, writes need no guard. */
export const mayBeDeclared = ({ digests }: Pick<DraftReads, 'digests'>, type: DeclaredType): boolean =>
  digests.of(sectionOfType[type]).length > 0

/**
 * Rejects an API write to an object that a config file declares, since the change would be reverted. Also requires that
 * it is not declared before the commit, which this server may not have seen yet.
 * @param name the object's name in the message
 * @throws MusterError CATALOG_DECLARED
 */
export function assertNotDeclared(draft: KeyDraft, type: DeclaredType, id: string, name = id): void {
  const location = draft.state.origins.locationOf(type, id)
  if (location !== undefined)
    throw new MusterError(
      'CATALOG_DECLARED',
      `the ${type} ${JSON.stringify(name)} is declared at ${location}: change it there`,
      { status: 409, hint: 'the servers reload a file as soon as it changes' },
    )
  if (mayBeDeclared(draft.state, type)) draft.requireUnchanged(originKey(type, id), undefined)
}

/** Like {@link assertNotDeclared} for all keys with a prefix. */
export function assertNoneDeclaredBelow(draft: KeyDraft, prefix: string): void {
  const [first] = draft.state.origins.ids('key', prefix)
  if (first !== undefined) assertNotDeclared(draft, 'key', first)
  if (mayBeDeclared(draft.state, 'key')) draft.requireNoWrites(prefixRange(originKey('key', prefix)))
}

/** Whether config files own a node. A server of an earlier release leaves the origin when an agent takes it over. */
export function isDeclaredNode(state: DraftReads, name: string): boolean {
  if (state.origins.get('node', name.toLowerCase()) === undefined) return false
  const node = nodeNamed(state, name)
  return node === undefined || sameName(node.id, declaredNodeId(name))
}

/** Like {@link assertNotDeclared} for a node with its services and checks. */
export function assertNodeNotDeclared(draft: KeyDraft, name: string): void {
  if (isDeclaredNode(draft.state, name) || nodeNamed(draft.state, name) === undefined)
    assertNotDeclared(draft, 'node', name.toLowerCase(), name)
}

/** Whether the stored origin of an object is `origin`, adopted or not. Undefined stands for none. */
export function hasOrigin(
  { origins }: Pick<DraftReads, 'origins'>,
  type: OriginType,
  id: string,
  origin: OriginData | undefined,
): boolean {
  const stored = origins.get(type, id)
  if (stored === undefined || origin === undefined) return stored === origin
  return 'prefix' in origin
    ? 'prefix' in stored && stored.prefix === origin.prefix
    : 'location' in stored && stored.location === origin.location && sameData(stored.checks, origin.checks)
}

/** Records that config files own an object, or with undefined that they no longer do. */
export function putOrigin(draft: KeyDraft, type: OriginType, id: string, origin: OriginData | undefined): void {
  const key = originKey(type, id)
  const stored = draft.state.origins.get(type, id)
  draft.requireUnchanged(key, stored?.modified)
  if (hasOrigin(draft.state, type, id, origin) && stored?.adopted === origin?.adopted) return
  if (origin === undefined) draft.delete(key)
  else draft.put(key, bytes(origin))
}

/** Changes the origin of an object, and not the object. */
export const setOrigin =
  (type: OriginType, id: string, origin: OriginData | undefined): CatalogCommand<boolean> =>
  state => {
    const draft = new KeyDraft(state)
    putOrigin(draft, type, id, origin)
    return draft.plan(false)
  }
