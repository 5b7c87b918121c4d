import { errorMessage, MusterError } from '../../lib/errors.js'
import { sameData } from '../../lib/data/plain-data.js'
import { SkippedRecordList, type CopiedObject } from '../../backup/consul/index.js'
import type { Client } from '../api/client.js'
import { accessKinds, canReadAll } from './acl.js'
import { nodes, queries, reportMesh } from './catalog.js'
import { ImportProtection } from './protection.js'
import type { ClusterPair, ImportItem, ImportKind } from './types.js'
import { compareKeys, writeKeys } from './keys.js'

interface ImportOptions {
  /** Compare only. */
  readonly isTrial: boolean
  /** Copy protected data even if the destination serves it without a token. */
  readonly allowUnprotected: boolean
}

interface Step {
  readonly kind: ImportKind
  readonly added: readonly ImportItem[]
  readonly changed: readonly { readonly wanted: ImportItem; readonly standing: ImportItem }[]
  readonly same: number
}

/** The actual or planned result for one kind. */
export interface Outcome {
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

export interface Report {
  readonly outcomes: readonly Outcome[]
  readonly leftOut: SkippedRecordList
  readonly faults: readonly WriteFailure[]
  /** The source token may not be able to read everything. */
  readonly mayMiss: boolean
}

/**
 * Copies data between clusters: adds missing objects, replaces those that differ and deletes nothing. A repeated run
 * writes only what changed. Everything except KV keys is read and compared before the first write.
 * @throws MusterError CLI_ANSWER if a read fails, CLI_UNREACHABLE, IMPORT_UNPROTECTED
 */
export async function importAll(sides: ClusterPair, { isTrial, allowUnprotected }: ImportOptions): Promise<Report> {
  const leftOut = new SkippedRecordList()
  const now = Date.now()
  const mayMiss = !(await canReadAll(sides.from))
  const steps: Step[] = []
  const revealed: (readonly CopiedObject[])[] = []
  const access = await sharedAccess(sides, leftOut)
  for (const kind of [...access, nodes, queries]) {
    const wanted = await read('-from', kind, () => kind.read({ client: sides.from, leftOut, now }))
    const present = await read('here', kind, () =>
      kind.read({ client: sides.to, leftOut: new SkippedRecordList(), now }),
    )
    steps.push(compare(kind, wanted, present))
    revealed.push(wanted.flatMap(item => kind.reveals?.(item) ?? []))
  }
  await reportMesh({ client: sides.from, leftOut, now })
  const faults: WriteFailure[] = []
  const isOpen = allowUnprotected || (await hasNoAcls(sides.from))
  const protection = isOpen ? undefined : await ImportProtection.open(sides, revealed.flat())
  await protection?.beforeWrites(access.length > 0)
  if (!isTrial)
    for (const step of steps) {
      await write(sides.to, step, faults)
      if (step.kind === access.at(-1)) await protection?.afterAcls()
    }
  const keys = await importKeys(sides, isTrial, leftOut, faults)
  const refused = new Set(faults.map(({ title, name }) => `${title}\n${name}`))
  const outcomes = [...steps.map(outcomeOf), keys].map(({ title, added, changed, same }) => {
    const isDone = (name: string): boolean => !refused.has(`${title}\n${name}`)
    return { title, added: added.filter(isDone), changed: changed.filter(isDone), same }
  })
  return { outcomes, leftOut, faults, mayMiss }
}

const hasNoAcls = async (client: Client): Promise<boolean> =>
  (await client.request('GET', '/v1/acl/policies')).status === 401

/** Returns the ACL kinds if both clusters have ACLs enabled. If only the source does, reports them as skipped. */
async function sharedAccess({ from, to }: ClusterPair, leftOut: SkippedRecordList): Promise<readonly ImportKind[]> {
  if (await hasNoAcls(from)) return []
  if (!(await hasNoAcls(to))) return accessKinds
  leftOut.add(
    'list of policies, roles, tokens and auth methods',
    'ACLs are disabled in the destination: set acl.enabled and import again',
  )
  return []
}

async function read<Found>(where: string, { title }: ImportKind, run: () => Promise<Found>): Promise<Found> {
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

function compare(kind: ImportKind, wanted: readonly ImportItem[], present: readonly ImportItem[]): Step {
  const standing = new Map(present.map(held => [held.name, held]))
  const { isEquivalent } = kind
  const added = wanted.filter(
    held => !standing.has(held.name) && (isEquivalent === undefined || !present.some(one => isEquivalent(held, one))),
  )
  const changed = wanted.flatMap(held => {
    const there = standing.get(held.name)
    return there === undefined || sameData(there.content, held.content) ? [] : [{ wanted: held, standing: there }]
  })
  return { kind, added, changed, same: wanted.length - added.length - changed.length }
}

const outcomeOf = ({ kind: { title }, added, changed, same }: Step): Outcome => ({
  title,
  added: added.map(({ name }) => name),
  changed: changed.map(({ wanted: { name } }) => name),
  same,
})

async function write(to: Client, { kind, added, changed }: Step, faults: WriteFailure[]): Promise<void> {
  const steps = [...added.map(wanted => ({ wanted, standing: undefined })), ...changed]
  for (const { wanted, standing } of steps) {
    try {
      await kind.write(to, wanted, standing)
    } catch (error) {
      if (!(error instanceof MusterError) || error.code === 'CLI_UNREACHABLE') throw error
      const hint = error.hint === undefined ? '' : `; ${error.hint}`
      faults.push({ title: kind.title, name: wanted.name, message: error.message + hint })
    }
  }
}

async function importKeys(
  { from, to }: ClusterPair,
  isTrial: boolean,
  leftOut: SkippedRecordList,
  faults: WriteFailure[],
): Promise<Outcome> {
  const [added, changed]: [string[], string[]] = [[], []]
  let same = 0
  for await (const found of compareKeys(from, to)) {
    const wanted = [...found.added, ...found.changed]
    for (const { key, session } of wanted)
      if (session !== '')
        leftOut.add('lock', 'held by a session in the source: the key is copied without the lock', key)
    if (!isTrial)
      await writeKeys(to, wanted, (name, error) => {
        if (error instanceof MusterError && error.code === 'CLI_UNREACHABLE') throw error
        faults.push({ title: 'keys', name, message: errorMessage(error) })
      })
    added.push(...found.added.map(({ key }) => key))
    changed.push(...found.changed.map(({ key }) => key))
    same += found.same
  }
  return { title: 'keys', added, changed, same }
}
