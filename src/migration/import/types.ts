import type { AgentClient } from '../../api-client/types.js'
import type { CopiedObject, SkippedRecordList } from '../index.js'
import type { ObjectName } from './prune/types.js'

export interface ClusterPair {
  readonly from: AgentClient
  readonly to: AgentClient
}

/** An object in a form that can be written to another cluster. */
export interface ImportItem {
  /** Identifies the object in both clusters. */
  readonly name: string
  /** The object without indexes and IDs. Equal content means that nothing needs to be written. */
  readonly content: Readonly<Record<string, unknown>>
  /** The object's ID in the cluster it was read from, or its name if it has no ID. */
  readonly id: string
}

export interface ImportReadContext {
  readonly client: AgentClient
  readonly skipped: SkippedRecordList
  /** Wall-clock milliseconds. */
  readonly now: number
}

/** A type of object. Objects are read all at once, compared, and written one by one. */
export interface ImportKind {
  /** Plural name, used as a heading. */
  readonly title: string
  /** @throws MusterError CLI_ANSWER with the HTTP status */
  readonly read: (context: ImportReadContext) => Promise<readonly ImportItem[]>
  /** The resources that reading the item exposes, for comparing their ACL protection in both clusters. */
  readonly reveals?: (item: ImportItem) => readonly CopiedObject[]
  /** Whether writing the desired content would change nothing. By default, the contents must be equal. */
  readonly isCurrent?: (desired: ImportItem['content'], present: ImportItem['content']) => boolean
  /** Whether an object with another name already serves as the desired one. */
  readonly isEquivalent?: (desired: ImportItem, present: ImportItem) => boolean
  /** The objects within the item that a write creates. */
  readonly newParts?: (desired: ImportItem, existing: ImportItem | undefined) => readonly ObjectName[]
  /**
   * Creates the object, or replaces `existing` if given.
   * @throws MusterError CLI_ANSWER
   */
  readonly write: (client: AgentClient, desired: ImportItem, existing: ImportItem | undefined) => Promise<void>
}
