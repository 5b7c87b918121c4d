// What must stop a deployment before its first copy, apart from lost names, and what the user should know about it.
import { grouped } from '../../lib/data/grouped.js'
import { listAtMost } from '../../lib/text/list-at-most.js'
import { shortCommit } from '../../model/revision.js'
import type { Diagnostic } from '../../config/index.js'
import type { Base, Host, HostSelection } from './types.js'

export type Objection = Pick<Diagnostic, 'severity' | 'message' | 'hint'>

/** Maximum hosts that a message names. */
const maxNamed = 10
const maxSubject = 72

export const hostList = (hosts: readonly Pick<Host, 'name'>[]): string =>
  listAtMost(
    hosts.map(({ name }) => name),
    maxNamed,
  )

export interface CommitName {
  /** As the user has written it. */
  readonly name: string
  readonly id: string
  /** Whether it is an ID or a tag, and so may undo a deployment. */
  readonly isFixed: boolean
}

/** Hosts with the same objection share a message. */
export function objectionsTo(
  hosts: readonly Host[],
  { first, skipped, overwritten }: HostSelection,
  commit: CommitName,
): readonly Objection[] {
  const all = hosts.flatMap(host => {
    const { name } = host
    const isFirst = first.includes(name)
    const objections = skipped.includes(name)
      ? [toSkipping(host)]
      : [toAgent(host, isFirst) ?? toBase(host, isFirst, commit), toManifest(host, overwritten.includes(name))]
    return objections.filter(objection => objection !== undefined).map(objection => ({ name, objection }))
  })
  return [...grouped(all, ({ objection }) => objection.message).values()].flatMap(same =>
    same.slice(0, 1).map(({ objection }) => ({ ...objection, message: `${hostList(same)}: ${objection.message}` })),
  )
}

const error = (message: string, hint: string): Objection => ({ severity: 'error', message, hint })
const warning = (message: string, hint?: string): Objection => ({
  severity: 'warning',
  message,
  ...(hint !== undefined && { hint }),
})

/** The servers apply an edit of declared data only once all of them have it. */
export function toUnevenData(hosts: readonly Host[]): readonly Objection[] {
  const servers = hosts.filter(({ isServer, isAlive }) => isServer && isAlive)
  const changed = servers.filter(({ changes }) => changes.changesData)
  const unchanged = servers.filter(one => !changed.includes(one))
  const isComparable = servers.every(({ revision, isUnapplied }) => revision === servers[0]?.revision && !isUnapplied)
  if (!isComparable || changed.length === 0 || unchanged.length === 0) return []
  return [
    warning(
      `the commit changes the declared data of ${hostList(changed)}, but not of ${hostList(unchanged)}`,
      'give all servers the same files, or the change will not take effect',
    ),
  ]
}

function toSkipping({ isAlive, isServer, changes, trouble }: Host): Objection | undefined {
  if (isAlive && isServer && changes.changesData)
    return error(
      'a running server cannot be skipped, because the commit changes its declared data',
      'the servers apply declared data only if all of them have the same files; deploy to this server too, or stop it',
    )
  if (trouble !== 'failed') return undefined
  return warning('skipped, although an earlier deployment has failed there, so the same error may reach another host')
}

function toAgent({ absence }: Host, isFirst: boolean): Objection | undefined {
  if (absence === undefined) return undefined
  if (isFirst)
    return warning(
      `${absence}; it gets the commit anyway, and the names that it removes and the changes made by hand there go unseen`,
      'start the agent once the commit is copied',
    )
  return error(
    absence,
    'leave a host out with -skip=NAME, or copy the commit to it anyway with -first=NAME; if no machine has that name, rename or delete hosts/NAME',
  )
}

function toManifest(host: Host, isOverwritten: boolean): Objection | undefined {
  const { noManifest, isCopying, hasStrayFiles } = host
  if (isCopying && hasStrayFiles)
    return warning(
      'the last copy has not ended, so its files cannot be told from changes made by hand, and both are replaced',
    )
  if (noManifest === undefined || noManifest.cause === 'down') return undefined
  const message = `${noManifest.reason}, so changes made by hand there go unseen`
  return !['failed', 'too-large'].includes(noManifest.cause) || isOverwritten
    ? warning(message)
    : error(
        message,
        'if the machine is down, leave it out with -skip=NAME; to copy without its manifest, pass -overwrite=NAME',
      )
}

function toBase(host: Host, isFirst: boolean, commit: CommitName): Objection | undefined {
  const { base, isBeforeIncomplete, revision } = host
  const unseen = 'so the names that the commit removes there go unseen'
  if (base === 'missing') {
    // The branch of a squash merge is often deleted.
    if (!isBeforeIncomplete && host.changedPaths.length === 0) return undefined
    const message = `the running commit ${shortCommit(revision)} is not in this clone, and could not be fetched`
    return isFirst
      ? warning(`${message}, ${unseen}`)
      : error(
          message,
          'the operator who deployed that commit must push it; if it is gone for good, name these hosts with -first, which accepts patterns',
        )
  }
  if (base !== 'none' && !base.isContained) return toUndoing(host, base, commit)
  if (!isBeforeIncomplete) return undefined
  if (base !== 'none') return warning(`the files of the running commit are missing or invalid, ${unseen}`)
  return warning(
    `${revision === '' ? 'no revision runs yet' : `the revision ${JSON.stringify(revision)} is no commit ID`}, ${unseen}`,
  )
}

function toUndoing({ trouble }: Host, base: Base, { name, id, isFixed }: CommitName): Objection {
  const running = `the running commit ${shortCommit(base.id)}`
  if (isFixed) return warning(`this deployment undoes ${running} ${JSON.stringify(base.subject.slice(0, maxSubject))}`)
  const command = `give the ID of the commit to deploy, as in "muster deploy ${shortCommit(id)}"`
  return error(
    `${name} does not contain ${running}, so it would undo that deployment`,
    trouble === 'failed'
      ? `that deployment has failed; to replace it, ${command}`
      : `pull or merge that commit; to replace it on purpose, ${command}`,
  )
}
