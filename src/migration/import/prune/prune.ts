import type { AgentClient } from '../../../api-client/types.js'
import { errorMessage, MusterError } from '../../../lib/errors.js'
import { readMirrorState } from '../../../api-client/mirror-state.js'
import type { WriteFailure } from '../import.js'
import type { ClusterPair } from '../types.js'
import { listAclObjects, listDestinationData, listSourceData } from './inventory.js'
import { findAbsent, findImported } from './plan.js'
import { SourceRecord } from './record.js'
import { readTokenAccess } from './token-access.js'
import { referenceOf, type AbsentObject, type ListedObject, type ObjectName } from './types.js'

interface PruneOptions {
  readonly isDryRun: boolean
  /** Without it, objects are only recorded and reported. */
  readonly prunes: boolean
}

export interface PruneReport {
  readonly absent: readonly AbsentObject[]
  /** The reasons why nothing can be deleted. */
  readonly obstacles: readonly string[]
  /** The number of imported objects that did not fit into the record. */
  readonly unrecorded: number
  readonly failures: readonly WriteFailure[]
}

const noRecord = 'the destination is a Consul, and does not record what was imported'

/**
 * Runs before an import with `-prune`. With swapped addresses, the import would bring revoked tokens back into Consul.
 * @throws MusterError CLI_ANSWER
 */
export async function assertCanPrune(clusters: ClusterPair): Promise<void> {
  // Any other failure is reported after the import.
  if (
    await SourceRecord.read(clusters).then(
      record => record === undefined,
      () => false,
    )
  )
    throw new MusterError('CLI_ANSWER', `-prune cannot work, so nothing was written: ${noRecord}`, {
      hint: 'set -http-addr to an upgraded muster server and -from to the source, or leave out -prune',
    })
}

/**
 * Runs after an import: records what it has created, finds what the source no longer has, and deletes that on request.
 * A failed request is reported and never thrown, because the import itself is complete.
 */
export async function recordAndPrune(
  clusters: ClusterPair,
  created: readonly ObjectName[],
  { isDryRun, prunes }: PruneOptions,
): Promise<PruneReport> {
  const obstacles: string[] = []
  const attempt = <Result>(action: string, running: Promise<Result>): Promise<Result | undefined> =>
    running.catch((error: unknown) => {
      obstacles.push(`cannot ${action}: ${errorMessage(error)}`)
      return undefined
    })
  // The source is read last, so that what a concurrent import copies is not taken for deleted.
  const record = await attempt('use the import record', SourceRecord.read(clusters))
  if (record === undefined && obstacles.length === 0) obstacles.push(noRecord)
  const destination = await attempt('list the destination', readDestination(clusters.to))
  if (destination === undefined) return { absent: [], obstacles, unrecorded: 0, failures: [] }
  const source = await attempt('list the source', readSource(clusters.from, destination))
  if (!destination.readsAll) obstacles.push(mayHide('-token'))
  if (source?.readsAll === false) obstacles.push(mayHide('-from-token'))

  const present = [...destination.acls, ...destination.data]
  const comparison = { present, comparable: source?.comparable ?? [], source: source?.objects ?? [], created, record }
  const imported = new Set(findImported(comparison))
  const absent = findAbsent(comparison, imported)
  if (isDryRun || record === undefined) return { absent, obstacles, unrecorded: 0, failures: [] }

  // An object from several sources is deleted by the import from the last one that had it.
  for (const { object } of absent) if (record.isFromOther(object)) imported.delete(object)
  const writing = record.write(clusters.to, [...imported], destination.readsAll ? present : undefined)
  const unrecorded = (await attempt('write the import record', writing)) ?? 0
  if (!prunes || obstacles.length > 0) return { absent, obstacles, unrecorded, failures: [] }
  return { ...(await deletePrunable(clusters.to, absent)), obstacles, unrecorded }
}

const mayHide = (flag: string): string =>
  `ACLs may hide objects from ${flag}: use a token with only the global-management policy, and an agent with ACLs enabled`

interface Destination {
  readonly acls: readonly ListedObject[]
  readonly data: readonly ListedObject[]
  readonly readsAll: boolean
}

async function readDestination(client: AgentClient): Promise<Destination> {
  const { hasAcls, accessor, readsAll } = await readTokenAccess(client)
  return {
    acls: hasAcls ? await listAclObjects(client, accessor) : [],
    data: await listDestinationData(client, (await readMirrorState(client))?.Excluded ?? []),
    readsAll,
  }
}

async function readSource(client: AgentClient, { acls, data }: Destination) {
  const { hasAcls, readsAll } = await readTokenAccess(client)
  // Lists of ACL objects are never filtered: a token reads all of them or none.
  const comparesAcls = hasAcls && acls.length > 0
  return {
    objects: [...(comparesAcls ? await listAclObjects(client) : []), ...(await listSourceData(client, data))],
    comparable: [...(comparesAcls ? acls : []), ...(readsAll ? data : [])],
    readsAll,
  }
}

async function deletePrunable(
  to: AgentClient,
  absent: readonly AbsentObject[],
): Promise<Pick<PruneReport, 'absent' | 'failures'>> {
  const results = [...absent]
  const references = new Set<string>()
  const failures: WriteFailure[] = []
  for (const [i, { object, state }] of absent.entries()) {
    if (state !== 'prunable') continue
    try {
      // Deleting a node, a service or an auth method has also deleted its parts.
      if (!(object.uses ?? []).some(link => references.has(referenceOf(link)))) await object.remove(to)
      references.add(referenceOf(object))
      results[i] = { object, state: 'deleted', why: '' }
    } catch (error) {
      failures.push({ title: object.kind, name: object.name, message: errorMessage(error) })
      if (error instanceof MusterError && error.code === 'CLI_UNREACHABLE') break
    }
  }
  return { absent: results, failures }
}
