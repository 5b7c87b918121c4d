/** What an entry of the change log is about. A `gap` records that entries are missing. */
export type ChangeKind =
  | 'node'
  | 'service'
  | 'check'
  | 'maintenance'
  | 'session'
  | 'query'
  | 'key'
  | 'token'
  | 'policy'
  | 'role'
  | 'auth-method'
  | 'binding-rule'
  | 'join-token'
  | 'enrollment'
  | 'keyring'
  | 'raft'
  | 'snapshot'
  | 'gap'

/** What happened to one object. The fields are named as in the log's files and the HTTP API. */
export interface Change {
  readonly Kind: ChangeKind
  /** Such as `registered`, or a check's new status. */
  readonly Action: string
  /** The status of a check, or the state of an agent, before the change; `none` for a new check. */
  readonly Previous?: string | undefined
  readonly Node?: string | undefined
  readonly Service?: string | undefined
  readonly ServiceID?: string | undefined
  /** For a change of a whole node, the services that it had. Omitted if there are too many to list. */
  readonly Services?: readonly string[] | undefined
  /** The ID and name of an object other than a node or a service. */
  readonly ID?: string | undefined
  readonly Name?: string | undefined
  readonly Detail?: string | undefined
}

export interface ChangeActor {
  readonly AccessorID?: string | undefined
  readonly Description?: string | undefined
  readonly Address?: string | undefined
  /** The node whose agent received the request, if it was not the recording server. */
  readonly Agent?: string | undefined
}

/** One line of the change log. */
export interface ChangeEntry extends Change {
  /** RFC 3339, by the clock of the recording server. */
  readonly Time: string
  readonly Server: string
  /** The revision of the write, if the change is one to the catalog. */
  readonly Index?: number | undefined
  readonly Reason?: string | undefined
  /** The method and route, without the rest of the path. */
  readonly Request?: string | undefined
  readonly Actor?: ChangeActor | undefined
  /** The reader may not see the actor. Only in responses. */
  readonly ActorHidden?: true | undefined
  /** The store did not confirm the write, which may have been applied all the same. */
  readonly Uncertain?: true | undefined
  /** This change repeats so often that the next ones are summarized. */
  readonly Frequent?: true | undefined
  /** In a summary, how many such changes before it were omitted. */
  readonly Skipped?: number | undefined
  /** When a gap started. */
  readonly Since?: string | undefined
  /** The gap is only in this result, because the search ran out of time. */
  readonly TimedOut?: true | undefined
}

/** Why a change was made, and by whom. Never contains a secret. */
export interface Cause {
  readonly reason?: string | undefined
  readonly request?: string | undefined
  /** The accessor ID of the caller's token. */
  readonly accessor?: string | undefined
  readonly hasLocalCredential?: boolean | undefined
  readonly address?: string | undefined
  readonly agent?: string | undefined
}

/** The cause of all changes of a write, or of each. A function is called only for changes that are recorded. */
export type CauseSource = Cause | ((change: Change) => Cause)

/** Records a change that is not a catalog command. Never throws. */
export type RecordChange = (change: Change, cause: Cause) => void

/** Whether a change applies to everything on its node. */
export const isOfWholeNode = ({ Kind, Service }: Change): boolean =>
  Service === undefined && (Kind === 'node' || Kind === 'check' || Kind === 'maintenance')
