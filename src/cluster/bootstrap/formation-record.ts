// The "formation record", `servers.json`: what a server must remember about bootstrapping, joining and leaving its etcd
// cluster. Some fields are stored under the names that earlier releases gave them.

import { MusterError, errorMessage } from '../../lib/errors.js'
import { directoryFiles, type FormationFiles } from './files.js'
import { maxServers } from '../server-messages.js'
import { serverInfo } from '../agent-info.js'
import { sameData } from '../../lib/data/plain-data.js'
import { encode, number, object, optional, renamed, type Decoded } from '../../lib/json/decoders.js'
import { items, marker, readMessage, text } from '../rpc/index.js'

const formationData = object({
  /** The ID of the server's cluster. Undefined before joining and after leaving. */
  cluster: optional(text),
  /** The ID of the cluster that it last left or was removed from. */
  previousCluster: optional(text),
  /** Peer URL that the cluster knows this server by. */
  peerUrl: optional(text),
  /** The server's vote in the election of the one server that bootstraps the cluster. */
  bootstrap: renamed(
    'founding',
    object({ vote: renamed('promise', optional(object({ to: text, token: text }))), decided: marker }),
  ),
  /** The number of voters that the server's new cluster must reach before it serves requests. Deleted once it has. */
  minVoters: optional(number),
  /** The server has requested to join a cluster and is not a voter yet. */
  joining: renamed('entering', marker),
  /** The server has had data, which other servers may still have. Until it rejoins, it must not bootstrap a cluster. */
  removed: marker,
  /** The server left voluntarily, so it starts from scratch next time. */
  left: marker,
  /** The other servers that it knows. */
  known: items(serverInfo, maxServers),
})

/** The formation state that a server persists across restarts and crashes. */
export type FormationData = Decoded<typeof formationData>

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
      const content = files.read(recordFile)
      if (content === undefined) return new FormationRecord(files, emptyData, false)
      return new FormationRecord(files, readData(JSON.parse(content)), true)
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
    const stored = { version: 1, ...merged }
    const content = `${JSON.stringify(encode(formationData, stored), undefined, 2)}\n`
    // Another order of the fields is no change. A server must be able to restart without a write.
    if (!this.#exists || !sameData(merged, this.#data)) this.#files.replace(recordFile, content)
    this.#exists = true
    this.#data = merged
  }
}

/** @throws MusterError CLUSTER_RECORD */
export const openFormationRecord = (dataDir: string): FormationRecord => FormationRecord.open(directoryFiles(dataDir))

function readData(value: unknown): FormationData {
  const { version } = readMessage('its content', object({ version: number }), value)
  if (version !== 1) throw new MusterError('CLUSTER_RECORD', 'it was written by a newer version')
  return readMessage('its content', formationData, value)
}

const unreadableError = (path: string, cause: unknown): MusterError =>
  new MusterError('CLUSTER_RECORD', `cannot read ${path}: ${errorMessage(cause)}`, {
    hint: 'the file holds the known servers and the bootstrap vote of this server; if it cannot be recovered, delete it and join again',
    cause,
  })
