import type { AgentClient } from '../../api-client/types.js'
import { errorMessage, MusterError } from '../../lib/errors.js'
import { grouped } from '../../lib/data/grouped.js'
import { sameData } from '../../lib/data/plain-data.js'
import { SkippedRecordList, type CopiedObject } from '../index.js'
import type { KvPair } from '../../api-client/kv.js'
import { readMirrorState } from '../../api-client/mirror-state.js'
import { accessKinds, canReadAll } from './acl.js'
import { nodes, queries, reportMesh } from './catalog.js'
import { ImportProtection } from './protection.js'
import { referenceOf, type ObjectName } from './prune/types.js'
import type { ClusterPair, ImportItem, ImportKind } from './types.js'
import { compareKeys, writeKeys } from './keys.js'

interface ImportOptions {
  /** Compare only. */
  readonly isDryRun: boolean
  /** Copy protected data even if the destination serves it without a token. */
  readonly allowUnprotected: boolean
}

interface ImportStep {
  readonly kind: ImportKind
  readonly added: readonly ImportItem[]
  readonly changed: readonly { readonly desired: ImportItem; readonly existing: ImportItem }[]
  readonly same: number
}

/** The actual or planned result for one kind. */
export interface ImportOutcome {
  readonly title: string
  readonly added: readonly string[]
  readonly changed: readonly string[]
  readonly same: number
}

export interface WriteFailure {
  readonly title: string
  readonly name: string
  readonly message: string
}

export interface ImportReport {
  readonly outcomes: readonly ImportOutcome[]
  /** The objects that did not exist in the destination, including services and checks. */
  readonly created: readonly ObjectName[]
  readonly skipped: SkippedRecordList
  readonly failures: readonly WriteFailure[]
  /** The source token may not be able to read everything. */
  readonly mayBeIncomplete: boolean
}

/**
 * Copies data between clusters: adds missing objects, replaces those that differ and deletes nothing. A repeated run
 * writes only what changed. Everything except KV keys is read and compared before the first write.
 * @throws MusterError CLI_ANSWER if a read fails, CLI_UNREACHABLE, IMPORT_UNPROTECTED
 */
export async function importAll(
  clusters: ClusterPair,
  { isDryRun, allowUnprotected }: ImportOptions,
): Promise<ImportReport> {
  const skipped = new SkippedRecordList()
  const now = Date.now()
  const mayBeIncomplete = !(await canReadAll(clusters.from))
  const steps: ImportStep[] = []
  const revealed: (readonly CopiedObject[])[] = []
  const access = await importableAclKinds(clusters, skipped)
  for (const kind of [...access, nodes, queries]) {
    const desired = await read('-from', kind, () => kind.read({ client: clusters.from, skipped, now }))
    const present = await read('here', kind, () =>
      kind.read({ client: clusters.to, skipped: new SkippedRecordList(), now }),
    )
    steps.push(compare(kind, desired, present))
    revealed.push(desired.flatMap(item => kind.reveals?.(item) ?? []))
  }
  await reportMesh({ client: clusters.from, skipped, now })
  const failures: WriteFailure[] = []
  const skipsProtection = allowUnprotected || (await hasNoAcls(clusters.from))
  const protection = skipsProtection ? undefined : await ImportProtection.open(clusters, revealed.flat())
  await protection?.beforeWrites(access.length > 0)
  if (!isDryRun)
    for (const step of steps) {
      await write(clusters.to, step, failures)
      if (step.kind === access.at(-1)) await protection?.afterAcls()
    }
  const keys = await importKeys(clusters, isDryRun, skipped, failures)
  const failed = new Set(failures.map(({ title, name }) => `${title}\n${name}`))
  const outcomes = [...steps.map(outcomeOf), keys].map(({ title, added, changed, same }) => {
    const isDone = (name: string): boolean => !failed.has(`${title}\n${name}`)
    return { title, added: added.filter(isDone), changed: changed.filter(isDone), same }
  })
  const created = [
    ...outcomes.flatMap(({ title, added }) => added.map(name => ({ kind: title, name }))),
    ...steps.flatMap(step => writesOf(step).flatMap(one => step.kind.newParts?.(one.desired, one.existing) ?? [])),
  ]
  return { outcomes, created, skipped, failures, mayBeIncomplete }
}

const hasNoAcls = async (client: AgentClient): Promise<boolean> =>
  (await client.request('GET', '/v1/acl/policies')).status === 401

/** Returns the ACL kinds if both clusters have ACLs enabled. If only the source does, reports them as skipped. */
async function importableAclKinds(
  { from, to }: ClusterPair,
  skipped: SkippedRecordList,
): Promise<readonly ImportKind[]> {
  if (await hasNoAcls(from)) return []
  if (!(await hasNoAcls(to))) return accessKinds
  skipped.add(
    'list of policies, roles, tokens and auth methods',
    'ACLs are disabled in the destination: set acl.enabled and import again',
  )
  return []
}

async function read<Result>(where: string, { title }: ImportKind, run: () => Promise<Result>): Promise<Result> {
  try {
    return await run()
  } catch (cause) {
    if (!(cause instanceof MusterError) || cause.code !== 'CLI_ANSWER') throw cause
    throw new MusterError('CLI_ANSWER', `${title} of ${where} cannot be read, nothing was written: ${cause.message}`, {
      cause,
      hint: cause.hint ?? `set ${where === 'here' ? '-token' : '-from-token'} to a management token`,
    })
  }
}

function compare(kind: ImportKind, desired: readonly ImportItem[], present: readonly ImportItem[]): ImportStep {
  const keyOf = ({ name }: ImportItem): string => referenceOf({ kind: kind.title, name })
  // Several binding rules can have the same name.
  const existing = grouped(present, keyOf)
  const { isEquivalent, isCurrent = sameData } = kind
  const added = desired.filter(
    item => !existing.has(keyOf(item)) && (isEquivalent === undefined || !present.some(one => isEquivalent(item, one))),
  )
  const changed = desired.flatMap(item => {
    const candidates = existing.get(keyOf(item)) ?? []
    const current = candidates.at(-1)
    return current === undefined || candidates.some(({ content }) => isCurrent(item.content, content))
      ? []
      : [{ desired: item, existing: current }]
  })
  return { kind, added, changed, same: desired.length - added.length - changed.length }
}

const outcomeOf = ({ kind: { title }, added, changed, same }: ImportStep): ImportOutcome => ({
  title,
  added: added.map(({ name }) => name),
  changed: changed.map(({ desired: { name } }) => name),
  same,
})

const writesOf = ({ added, changed }: ImportStep) => [
  ...added.map(desired => ({ desired, existing: undefined })),
  ...changed,
]

async function write(to: AgentClient, step: ImportStep, failures: WriteFailure[]): Promise<void> {
  const { kind } = step
  for (const { desired, existing } of writesOf(step)) {
    try {
      await kind.write(to, desired, existing)
    } catch (error) {
      if (!(error instanceof MusterError) || error.code === 'CLI_UNREACHABLE') throw error
      const hint = error.hint === undefined ? '' : `; ${error.hint}`
      failures.push({ title: kind.title, name: desired.name, message: error.message + hint })
    }
  }
}

async function importKeys(
  { from, to }: ClusterPair,
  isDryRun: boolean,
  skipped: SkippedRecordList,
  failures: WriteFailure[],
): Promise<ImportOutcome> {
  const added: string[] = []
  const changed: string[] = []
  let same = 0
  const excluded = (await readMirrorState(to))?.Excluded ?? []
  const isCopied = ({ key }: KvPair): boolean => {
    const isExcluded = excluded.some(prefix => key.startsWith(prefix))
    if (isExcluded) skipped.add('key', 'under mirror.kv_exclude, where the destination has the newer data', key)
    return !isExcluded
  }
  for await (const all of compareKeys(from, to)) {
    const difference = { ...all, added: all.added.filter(isCopied), changed: all.changed.filter(isCopied) }
    const desired = [...difference.added, ...difference.changed]
    for (const { key, session } of desired)
      if (session !== '')
        skipped.add('lock', 'held by a session in the source: the key is copied without the lock', key)
    if (!isDryRun)
      await writeKeys(to, desired, (name, error) => {
        if (error instanceof MusterError && error.code === 'CLI_UNREACHABLE') throw error
        failures.push({ title: 'keys', name, message: errorMessage(error) })
      })
    added.push(...difference.added.map(({ key }) => key))
    changed.push(...difference.changed.map(({ key }) => key))
    same += difference.same
  }
  return { title: 'keys', added, changed, same }
}
