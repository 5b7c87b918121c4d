// The responses about what applications store: keys, sessions, events and prepared queries.
import type { InstanceJson } from './catalog.js'
import type { Indexes } from './common.js'

export interface KvEntryJson extends Indexes {
  readonly Key: string
  readonly Value: string | null
  /** An unsigned 64-bit integer, whose type depends on the parser. */
  readonly Flags: unknown
  readonly LockIndex: number
  readonly Session?: string
}

export interface SessionJson extends Indexes {
  readonly ID: string
  readonly Name: string
  readonly Node: string
  readonly LockDelay: number
  readonly Behavior: string
  readonly TTL: string
  readonly NodeChecks: readonly string[] | null
  readonly ServiceChecks: readonly { readonly ID: string }[] | null
}

/** An entry of `/v1/internal/ui/sessions`. */
export interface SessionDetailsJson extends SessionJson {
  /** The keys that it has locked. */
  readonly Keys: readonly string[]
}

export interface EventJson {
  readonly ID: string
  readonly Name: string
  readonly Payload: string | null
  readonly NodeFilter: string
  readonly ServiceFilter: string
  readonly TagFilter: string
  readonly Version: number
  readonly LTime: number
}

export interface PreparedQueryJson extends Indexes {
  readonly ID: string
  readonly Name: string
  readonly Session: string
  readonly Token: string
  readonly Template: { readonly Type: string; readonly Regexp: string; readonly RemoveEmptyTags: boolean }
  readonly Service: {
    readonly Service: string
    readonly Failover: {
      readonly Datacenters: readonly string[] | null
      readonly Targets?: readonly { readonly Datacenter: string }[] | undefined
    }
    readonly OnlyPassing: boolean
    readonly [selector: string]: unknown
  }
  readonly DNS: { readonly TTL: string }
}

/** `/v1/query/NAME/execute` */
export interface QueryResultJson {
  readonly Datacenter: string
  readonly Failovers: number
  readonly Nodes: readonly InstanceJson[]
}
