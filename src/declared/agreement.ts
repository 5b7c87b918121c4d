import type { CatalogReads } from '../catalog/index.js'
import { sameName } from '../lib/text/same-name.js'
import type { DeclaredSection } from '../model/catalog/declared.js'
import type { Change, DeclaredKind, Dissent } from './kind.js'

/** What one server has published about a section. */
export interface ServerFiles {
  readonly name: string
  readonly isSelf: boolean
  /** An `absent` server is expected back, but does not write now. */
  readonly state: 'alive' | 'absent' | 'failed'
  /** Undefined if the server never declared anything in the section, or has lost those files. */
  readonly digest: string | undefined
  /** The revision at which it published the digest, or 0. */
  readonly published: number
}

/** How the files of this server compare with those of the others. */
export interface Agreement {
  /** Whether no server declares anything. */
  readonly isUndeclared: boolean
  /** Whether no server has received other files more recently. */
  readonly isNewest: boolean
  /** Whether this is the one server that writes. */
  readonly isWriter: boolean
  /** Names of the servers that declare something else. */
  readonly conflicting: readonly string[]
  /**
   * Names of the servers that declare nothing although this server declares objects. If this server has removed all its
   * declarations, the list has only the servers that never published a digest.
   */
  readonly abstaining: readonly string[]
}

/** Lists the servers of the cluster, including this one even if it is not a member yet. */
export function serverFiles(
  { members, digests }: Pick<CatalogReads, 'members' | 'digests'>,
  section: DeclaredSection,
  self: string,
): readonly ServerFiles[] {
  const filesOf = (id: string): Pick<ServerFiles, 'digest' | 'published'> => {
    const record = digests.get(section, id)
    return { digest: record?.digest, published: record?.modified ?? 0 }
  }
  const others = members
    .servers()
    .filter(({ info, state }) => state !== 'left' && !sameName(info.id, self))
    .map(({ info: { id, name }, state, absence }): ServerFiles => ({
      name,
      isSelf: false,
      ...filesOf(id),
      state: state === 'failed' ? 'failed' : state === 'alive' && absence === undefined ? 'alive' : 'absent',
    }))
  return [{ name: '', isSelf: true, state: 'alive', ...filesOf(self) }, ...others]
}

/**
 * Compares this server's files with those of the others. The writer is the live server that was the last to publish the
 * newest digest. A failed server is ignored unless it has the newest files, because the other servers must not undo
 * those files.
 */
export function agreementOf(servers: readonly ServerFiles[]): Agreement {
  const own = servers.find(({ isSelf }) => isSelf)?.digest
  const byAge = servers.toSorted((a, b) => b.published - a.published)
  const [newest] = byAge
  const isNewest = own !== undefined && newest?.digest === own
  const writer = byAge.find(({ digest, state }) => digest === own && state === 'alive')
  const counted = servers.filter(one => one.state !== 'failed' || one === newest)
  const namesOf = (matches: (digest: string | undefined) => boolean): readonly string[] =>
    counted.flatMap(({ name, digest }) => (matches(digest) ? name : []))
  return {
    isUndeclared: counted.every(({ digest = '' }) => digest === ''),
    isNewest,
    isWriter: isNewest && writer?.isSelf === true,
    conflicting: namesOf(digest => digest !== undefined && digest !== '' && digest !== own),
    abstaining: own === undefined ? [] : namesOf(digest => digest === undefined || (digest === '' && own !== '')),
  }
}

/**
 * Returns the changes that the writer may apply. An object is deleted only if no server may still declare it. While the
 * files of the servers conflict, the writer only creates objects. If the changes then include an update, it applies
 * none of them, so that no reader sees half of a deployment.
 */
export function permittedChanges<Some extends Pick<Change, 'op'>>(
  { conflicting, abstaining }: Agreement,
  changes: readonly Some[],
): readonly Some[] {
  if (conflicting.length === 0) return abstaining.length === 0 ? changes : changes.filter(({ op }) => op !== 'delete')
  return changes.some(({ op }) => op === 'update') ? [] : changes.filter(({ op }) => op === 'create')
}

/** @param own the digest of this server, which may not be published yet */
export function dissentOf(servers: readonly ServerFiles[], own: string): Omit<Dissent, 'isUnconfirmed'> | undefined {
  const others = servers.filter(({ isSelf, state, digest = '' }) => !isSelf && state !== 'failed' && digest !== own)
  if (others.length === 0) return undefined
  return {
    servers: others.map(({ name }) => name),
    digests: others.map(({ digest = '' }) => digest),
    isConflict: others.some(({ digest }) => digest !== undefined),
  }
}

export interface Conflict {
  readonly cause: string
  readonly remedy: string
}

/** Describes how the files of the servers differ, and what follows from it. */
export function conflictOf(
  { conflicting, abstaining, isUndeclared }: Agreement,
  { section, followsLeader, effectOfConflict }: Pick<DeclaredKind, 'section' | 'followsLeader' | 'effectOfConflict'>,
): Conflict | undefined {
  const remedy = 'give all servers the same files'
  if (conflicting.length > 0) {
    const effect = effectOfConflict ?? 'nothing is changed or deleted'
    return { cause: `"${section}" differs from that of ${conflicting.join(', ')}, so ${effect}`, remedy }
  }
  if (abstaining.length === 0 || isUndeclared || followsLeader === true) return undefined
  const cause = `"${section}" is not declared on ${abstaining.join(', ')}, so ${effectOfConflict ?? 'nothing is deleted'}`
  return { cause, remedy }
}
