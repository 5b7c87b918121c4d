import type { Runs } from '../run-record.js'

/**
 * Data that a template has read. Without a name, it covers every resource of the kind. `unclassified` is data that
 * no ACL rule of this datacenter covers: local files, environment variables and other datacenters.
 */
export type DataRead =
  | { readonly resource: 'key' | 'service' | 'node'; readonly name?: string; readonly isPrefix?: true }
  | { readonly resource: 'unclassified' }

export const unclassified: DataRead = { resource: 'unclassified' }

/** Text that may contain a template's data. Only callers who can read all of `reads` may see it. */
export interface GuardedText {
  readonly text: string
  readonly reads: readonly DataRead[]
  /** What other callers and the agent's log get. */
  readonly redacted: string
}

/** Times are Unix milliseconds. */
export interface TemplateStatus {
  readonly destination: string
  /** '' for a template with `contents`. */
  readonly source: string
  /** `conf/lb.hcl:3` */
  readonly origin: string
  readonly state: 'loading' | 'waiting' | 'ok' | 'failed'
  /** Whether the failure is that of a query that has attempts left. */
  readonly isTransient: boolean
  /** Whether the failure is an error in the template itself. */
  readonly isInvalid: boolean
  /** Whether a query fails because its token was deleted or has expired. */
  readonly isTokenUnknown: boolean
  /** Whether only queries of other datacenters fail, and the destination has all else that it should have. */
  readonly isFailureRemote: boolean
  /** The renders. One counts as failed only in that way. */
  readonly remoteRuns: Runs
  /** When the destination was last found or made current. */
  readonly lastRender: number | undefined
  readonly lastWrite: number | undefined
  /** Stays after the template has recovered. */
  readonly lastError: { readonly at: number; readonly message: GuardedText } | undefined
  /** The missing keys that block the template. */
  readonly waitingFor: readonly GuardedText[]
  /** The queries whose results ACLs have filtered. */
  readonly filtered: readonly GuardedText[]
  /** Whether the destination has unhealthy instances because of `serveCritical`. */
  readonly servesCritical: boolean
  readonly isCommandPending: boolean
  readonly lastCommand: { readonly at: number; readonly failure: string; readonly output: GuardedText } | undefined
}

/** What a new or changed template would write. */
export interface TemplatePreview {
  readonly destination: string
  readonly origin: string
  /** A unified diff against the destination; '' if the file would not change or cannot be rendered. */
  readonly diff: GuardedText
  /** Why the file would not be written; undefined if it would. */
  readonly problem: { readonly isError: boolean; readonly message: GuardedText } | undefined
}

/** The placeholder for the path of the new file in a template's `check`. */
export const checkedFile = '{{.src}}'

/** Whether the result of a query includes the agent's own node and services, which are missing around a restart. */
export const listsInstances = (path: string): boolean => /^\/v1\/(?:health|catalog)\//.test(path)
