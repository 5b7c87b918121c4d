import { MusterError, errorMessage } from '../../lib/errors.js'
import type { ServerInfo } from '../types.js'
import type { FormationFiles } from './files.js'
import type { BootstrapRecord } from './discovery/bootstrap-votes.js'
import { maxServers, readServer } from '../server-messages.js'
import { MessageReader } from '../rpc/index.js'

/** The formation state that a server persists across restarts and crashes. */
export interface FormationFacts {
  /** The cluster that the server belongs to, or did when it last ran. Undefined before joining and after leaving. */
  readonly cluster?: string
  /** Peer URL that the cluster knows this server by. */
  readonly peerUrl?: string
  /** The server's vote in the bootstrap election. */
  readonly founding: BootstrapRecord
  /** The server has requested to join a cluster and is not a voter yet. */
  readonly entering?: true
  /** The server was removed from a cluster and has not rejoined, so it must not bootstrap another. */
  readonly removed?: true
  /** The server left voluntarily, so it starts from scratch next time. */
  readonly left?: true
  /** The other servers that it knows. */
  readonly known: readonly ServerInfo[]
}

/** A partial update. A field set to undefined is deleted. */
export type RecordChange = { readonly [Name in keyof FormationFacts]?: FormationFacts[Name] | undefined }

/** Relative to the data directory. */
const recordFile = 'servers.json'

/** Returns the cluster in which the server is a voter, or was when it last ran. */
export const votedIn = ({ cluster, entering, left }: FormationFacts): string | undefined =>
  entering === true || left === true ? undefined : cluster

const nothing: FormationFacts = { founding: {}, known: [] }

/**
 * Manages `<data-dir>/servers.json`. {@link FormationRecord.set} durably rewrites the whole file before it returns, if
 * anything changed, because a bootstrap vote must survive a power failure.
 */
export class FormationRecord {
  readonly #files: FormationFiles
  #facts: FormationFacts
  #written: string

  private constructor(files: FormationFiles, facts: FormationFacts, written: string) {
    this.#files = files
    this.#facts = facts
    this.#written = written
  }

  /** @throws MusterError CLUSTER_RECORD if the file cannot be read, since bootstrap votes must not be lost silently */
  static open(files: FormationFiles): FormationRecord {
    try {
      const text = files.read(recordFile)
      if (text === undefined) return new FormationRecord(files, nothing, '')
      return new FormationRecord(files, readFacts(JSON.parse(text)), text)
    } catch (error) {
      throw unreadable(files.path(recordFile), error)
    }
  }

  get facts(): FormationFacts {
    return this.#facts
  }

  /**
   * Updates the record. A field set to undefined is deleted.
   * @throws the system error if the write fails, leaving the record unchanged
   */
  set(change: RecordChange): void {
    const merged = Object.fromEntries(
      Object.entries({ ...this.#facts, ...change }).filter(([, value]) => value !== undefined),
    ) as unknown as FormationFacts
    const text = `${JSON.stringify({ version: 1, ...merged }, undefined, 2)}\n`
    if (text !== this.#written) {
      this.#files.replace(recordFile, text)
      this.#written = text
    }
    this.#facts = merged
  }
}

function readFacts(value: unknown): FormationFacts {
  const read = new MessageReader(value, 'it')
  if (read.number('version') !== 1) throw new MusterError('CLUSTER_RECORD', 'it was written by a newer version')
  const cluster = read.optionalText('cluster')
  const peerUrl = read.optionalText('peerUrl')
  const founding = read.object('founding')
  const promise = founding.has('promise') ? founding.object('promise') : undefined
  return {
    ...(cluster !== undefined && { cluster }),
    ...(peerUrl !== undefined && { peerUrl }),
    founding: {
      ...(promise !== undefined && { promise: { to: promise.text('to'), token: promise.text('token') } }),
      ...(founding.has('decided') && { decided: true as const }),
    },
    ...(read.has('entering') && { entering: true as const }),
    ...(read.has('removed') && { removed: true as const }),
    ...(read.has('left') && { left: true as const }),
    known: read.list('known', maxServers, readServer),
  }
}

const unreadable = (path: string, cause: unknown): MusterError =>
  new MusterError('CLUSTER_RECORD', `cannot read ${path}: ${errorMessage(cause)}`, {
    hint: 'the file holds the known servers and the bootstrap vote of this server; if it cannot be recovered, delete it and join again',
    cause,
  })
