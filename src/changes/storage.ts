import type { TakeTurn } from './search-turns.js'
import { errorCode, errorMessage, MusterError } from '../lib/errors.js'

/** A point in a storage, between two lines. */
export interface Position {
  readonly file: number
  readonly offset: number
}

export interface Retention {
  readonly maxBytes: number
  /** In milliseconds. */
  readonly maxAge: number
}

/** A file gets this share of the retention, in bytes and in age. */
export const fileShare = 0.1

export interface LogFile {
  /** For a copy, the node ID of the server that recorded the entries. */
  readonly copyOf?: string | undefined
  /** When it was started. Later files of a server have higher values, whatever the clock does. */
  readonly id: number
  readonly size: number
  readonly modifiedAt: number
}

export const isOwn = ({ copyOf }: LogFile): boolean => copyOf === undefined

export const totalSize = (files: readonly LogFile[]): number => files.reduce((sum, { size }) => sum + size, 0)

/** Complete lines without the last newline, valid until the next read. `end` is the offset after them. */
export interface LineChunk {
  readonly bytes: Buffer
  readonly end: number
}

/** Where a change log's lines are. Times are Unix milliseconds. Only reads may overlap with other calls. */
export interface ChangeStorage {
  /** Marks the storage as in use, and reports how the previous run has left it. */
  open(): Promise<{ readonly wasClosed: boolean; readonly lastWriteAt: number | undefined }>
  /** Appends lines, which may be none, and deletes what exceeds the retention. */
  append(lines: readonly string[], retention: Retention): Promise<void>
  /** Oldest first. */
  list(): Promise<readonly LogFile[]>
  /** Reads a file from its `size` back to the offset `from`. A file that has been deleted is empty. */
  readBackward(file: LogFile, from: number, takeTurn?: TakeTurn): AsyncIterable<LineChunk> | Iterable<LineChunk>
  /** Records that no line is missing. */
  close(): Promise<void>
}

export const diskRemedy = 'check the space, speed and permissions of the directory "changes" in the data directory'

/** Omits the path, since every token may read a gap. */
export const failureText = (error: unknown): string =>
  error instanceof MusterError ? errorMessage(error) : `writing failed with ${errorCode(error) ?? 'an error'}`
