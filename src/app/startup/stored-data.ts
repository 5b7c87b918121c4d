import fs from 'node:fs'
import path from 'node:path'
import { openFormationRecord, type FormationData } from '../../cluster/index.js'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { hasEtcdData } from '../../store/etcd/supervisor/index.js'
import { emptyStartFile } from '../../store/index.js'
import { storeFolder } from './data-dir.js'
import { unlessThrows } from '../../lib/errors.js'

/**
 * Where a server's catalog is.
 *
 * - `here`: in this data directory.
 * - `in-cluster`: on the other servers of its cluster. This server has lost its copy, or has left.
 * - `lost`: the server has had a catalog, and its data directory names no other server that has it.
 * - `none`: the server never had a catalog, or the operator has requested an empty start.
 */
export type StoredData = 'here' | 'in-cluster' | 'lost' | 'none'

/** The file has this text for as long as the agent runs as a single server. */
export const singleServerMark = { file: 'change-log-start', text: 'single-server' } as const

/**
 * Decides from everything in the data directory whether a server has had data.
 * @param wasClient whether the agent last ran as a client agent, which has no catalog to lose
 */
export function findStoredData(dataDir: string, wasClient: boolean): StoredData {
  const stored = locateCatalog(dataDir, wasClient)
  return stored !== 'here' && fs.existsSync(emptyStartFile(dataDir)) ? 'none' : stored
}

function locateCatalog(dataDir: string, wasClient: boolean): StoredData {
  const has = (...parts: readonly string[]): boolean => mayExist(path.join(dataDir, ...parts))
  if (hasEtcdData(path.join(dataDir, 'etcd'))) return 'here'
  // The store itself reports a lock file without a data file as damage.
  const hasStore = has(storeFolder, 'data.mdb') || has(storeFolder, 'lock.mdb')

  // A store that is left from before the server joined a cluster does not have the cluster's data.
  if (hasStore && tryReadFile(path.join(dataDir, singleServerMark.file))?.trim() === singleServerMark.text)
    return 'here'
  const record = readRecord(dataDir)
  if (record?.removed === true) return 'in-cluster'
  if (record?.cluster !== undefined) return record.known.length > 0 ? 'in-cluster' : 'lost'
  if (hasStore) return 'here'
  if (record?.previousCluster !== undefined) return 'in-cluster'
  if (wasClient) return 'none'
  if (has('cluster-id')) return 'lost'
  // A server that still waits for its first cluster has written the remaining files too.
  if (record !== undefined) return 'none'
  return has('changes') || (has('format.json') && !has('enrollment.json')) ? 'lost' : 'none'
}

/** A file that cannot be examined, such as in a directory of another user, is not lost. */
function mayExist(file: string): boolean {
  return unlessThrows(() => fs.statSync(file, { throwIfNoEntry: false }) !== undefined) ?? true
}

/** Returns undefined if the record is missing or unreadable. A server that needs it reports that later. */
function readRecord(dataDir: string): FormationData | undefined {
  try {
    const record = openFormationRecord(dataDir)
    return fs.existsSync(record.path) ? record.data : undefined
  } catch {
    return undefined
  }
}
