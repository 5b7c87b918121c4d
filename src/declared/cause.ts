import type { CauseSource } from '../model/changes.js'
import type { Change } from './kind.js'

/** Attributes each entry of the change log to the declaration behind it. */
export function declaredCause(changes: readonly Change[]): CauseSource {
  const keyOf = (kind: string, name: string): string =>
    `${kind.replace(/\W/, '')}/${kind === 'key' ? name : name.toLowerCase()}`
  const byName = new Map(changes.map(change => [keyOf(change.kind, change.name), change]))
  const byId = new Map(changes.map(change => [change.id, change]))
  return ({ Kind, Node, ID = '', Name = '' }) => {
    const change =
      Node === undefined ? (byId.get(ID) ?? byName.get(keyOf(Kind, Name))) : byName.get(keyOf('node', Node))
    const location = (change?.location ?? '') || "the servers' files"
    return { reason: change?.op === 'delete' ? `no longer declared in ${location}` : `from ${location}` }
  }
}
