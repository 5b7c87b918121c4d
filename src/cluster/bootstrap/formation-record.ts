// The "formation record", `servers.json`: what a server must remember about bootstrapping, joining and leaving its etcd
// cluster. Some fields are stored under the names that earlier releases gave them.

import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ServerInfo } from '../types.js'
import { directoryFiles, type FormationFiles } from './files.js'
import type { BootstrapRecord } from './discovery/bootstrap-votes.js'
import { maxServers, readServer } from '../server-messages.js'
import { MessageReader } from '../rpc/index.js'
import { renameKeys, sameData } from '../../lib/data/plain-data.js'

/** The formation state that a server persists across restarts and crashes. */
export interface FormationData {
  /** The ID of the server's cluster. Undefined before joining and after leaving. */
  readonly cluster?: string
  /** The ID of the cluster that it last left or was removed from. */
  readonly previousCluster?: string
  /** Peer URL that the cluster knows this server by. */
  readonly peerUrl?: string
  /** The server's vote in the election of the one server that bootstraps the cluster. */
  readonly bootstrap: BootstrapRecord
  /** The number of voters that the server's new cluster must reach before it serves requests. Deleted once it has. */
  readonly minVoters?: number
  /** The server has requested to join a cluster and is not a voter yet. */
  readonly joining?: true
  /** The server has had data, which other servers may still have. Until it rejoins, it must not bootstrap a cluster. */
  readonly removed?: true
  /** The server left voluntarily, so it starts from scratch next time. */
  readonly left?: true
  /** The other servers that it knows. */
  readonly known: readonly ServerInfo[]
}

/** A partial update. A field set to undefined is deleted. */
export type RecordChange = { readonly [Name in keyof FormationData]?: FormationData[Name] | undefined }

/** Relative to the data directory. */
const recordFile = 'servers.json'

/** Returns the ID of the cluster in which the server is a voter, or was when it last ran. */
export const voterClusterOf = ({ cluster, joining, left }: FormationData): string | undefined =>
  joining === true || left === true ? undefined : cluster

const emptyData: FormationData = { bootstrap: {}, known: [] }

/**
 * Manages `<data-dir>/servers.json`. {@link FormationRecord.set} durably rewrites the whole file before it returns, if
 * anything changed, because a bootstrap vote must survive a power failure.
 */
export class FormationRecord {
  readonly #files: FormationFiles
  #data: FormationData
  #exists: boolean

  private constructor(files: FormationFiles, data: FormationData, exists: boolean) {
    this.#files = files
    this.#data = data
    this.#exists = exists
  }

  /** @throws MusterError CLUSTER_RECORD if the file cannot be read, since bootstrap votes must not be lost silently */
  static open(files: FormationFiles): FormationRecord {
    try {
      const text = files.read(recordFile)
      if (text === undefined) return new FormationRecord(files, emptyData, false)
      return new FormationRecord(files, readData(JSON.parse(text)), true)
    } catch (error) {
      throw unreadableError(files.path(recordFile), error)
    }
  }

  get path(): string {
    return this.#files.path(recordFile)
  }

  get data(): FormationData {
    return this.#data
  }

  /**
   * Updates the record. A field set to undefined is deleted.
   * @throws the system error if the write fails, leaving the record unchanged
   */
  set(change: RecordChange): void {
    const next = { ...this.#data, ...change }
    const previousCluster = next.cluster === undefined ? (this.#data.cluster ?? next.previousCluster) : undefined
    const merged = Object.fromEntries(
      Object.entries({ ...next, previousCluster }).filter(([, value]) => value !== undefined),
    ) as unknown as FormationData
    const text = `${JSON.stringify(encodeData(merged), undefined, 2)}\n`
    // Another order of the fields is no change. A server must be able to restart without a write.
    if (!this.#exists || !sameData(merged, this.#data)) this.#files.replace(recordFile, text)
    this.#exists = true
    this.#data = merged
  }
}

/** @throws MusterError CLUSTER_RECORD */
export const openFormationRecord = (dataDir: string): FormationRecord => FormationRecord.open(directoryFiles(dataDir))

function encodeData(data: FormationData): object {
  const stored = { version: 1, ...data, bootstrap: renameKeys(data.bootstrap, { vote: 'promise' }) }
  return renameKeys(stored, { bootstrap: 'founding', joining: 'entering' })
}

function readData(value: unknown): FormationData {
  const reader = new MessageReader(value, 'it')
  if (reader.number('version') !== 1) throw new MusterError('CLUSTER_RECORD', 'it was written by a newer version')
  const cluster = reader.optionalText('cluster')
  const previousCluster = reader.optionalText('previousCluster')
  const peerUrl = reader.optionalText('peerUrl')
  const bootstrap = reader.object('founding')
  const vote = bootstrap.has('promise') ? bootstrap.object('promise') : undefined
  return {
    ...(cluster !== undefined && { cluster }),
    ...(previousCluster !== undefined && { previousCluster }),
    ...(peerUrl !== undefined && { peerUrl }),
    bootstrap: {
      ...(vote !== undefined && { vote: { to: vote.text('to'), token: vote.text('token') } }),
      ...(bootstrap.has('decided') && { decided: true as const }),
    },
    ...(reader.has('minVoters') && { minVoters: reader.number('minVoters') }),
    ...(reader.has('entering') && { joining: true as const }),
    ...(reader.has('removed') && { removed: true as const }),
    ...(reader.has('left') && { left: true as const }),
    known: reader.list('known', maxServers, readServer),
  }
}

const unreadableError = (path: string, cause: unknown): MusterError =>
  new MusterError('CLUSTER_RECORD', `cannot read ${path}: ${errorMessage(cause)}`, {
    hint: 'the file holds the known servers and the bootstrap vote of this server; if it cannot be recovered, delete it and join again',
    cause,
  })
