import type { Settings } from '../config/index.js'
import type { DnsRefused } from '../dns/index.js'
import type { Batch, Entry, Revision } from '../store/index.js'
import type { LogLevel } from '../telemetry/index.js'

/*
 * What an agent and its readers tell each other. They are one program of one version, so nothing is checked.
 */

/** What changes while a reader runs, besides the catalog. */
export interface Standing {
  /** Whether questions may be answered from the catalog. */
  readonly isReady: boolean
  /** Milliseconds since the agent's own catalog was known to be the newest; 0 while it is. */
  readonly age: number
  /** The token that answers over DNS are filtered by; '' for none. */
  readonly dnsToken: string
  /** That of requests over HTTP which bring none; '' for none. */
  readonly httpToken: string
  /** Whether reads over HTTP may be answered beside the agent. */
  readonly isHttpOpen: boolean
}

/** What a reader is told. */
export type ToReader =
  | { readonly kind: 'settings'; readonly settings: Settings }
  | { readonly kind: 'standing'; readonly standing: Standing }
  /** Whoever stands still is found by this while nothing changes: it is answered as a change is. */
  | { readonly kind: 'ping' }
  /** A part of the store as it is at a revision. The last part has the revision. */
  | { readonly kind: 'entries'; readonly entries: readonly Entry[]; readonly revision?: Revision }
  | { readonly kind: 'batch'; readonly batch: Batch }
  /** Goes with a socket that questions come to. */
  | { readonly kind: 'socket' }
  | { readonly kind: 'answer'; readonly id: number; readonly packet: Buffer }
  /** Goes with a connection to the HTTP API on which nothing but reads have come, and the next of them. */
  | { readonly kind: 'connection'; readonly id: number; readonly unread: Buffer }
  /** The agent and all its readers have everything up to this revision. */
  | { readonly kind: 'shown'; readonly revision: Revision }
  /** Until then, in {@link machineTime}, no change that the reader has not applied counts as done. */
  | { readonly kind: 'current'; readonly until: number }
  /** The outcome of a barrier: a revision to be reached, or why there is none. */
  | { readonly kind: 'barrier'; readonly id: number; readonly outcome: Revision | { readonly failed: string } }

/** What a reader says. */
export type FromReader =
  /** It is there, and wants the store's contents. */
  | { readonly kind: 'hello' }
  /** Its catalog is loaded: it can answer. */
  | { readonly kind: 'loaded' }
  /** It answers on the sockets that it was given. */
  | { readonly kind: 'serving' }
  /** It has applied one more batch, or the settings, or been asked whether it answers. */
  | { readonly kind: 'applied' }
  | {
      readonly kind: 'question'
      readonly id: number
      readonly packet: Buffer
      readonly transport: 'udp' | 'tcp'
      readonly client: string
    }
  | { readonly kind: 'barrier'; readonly id: number; readonly ofMajority: boolean }
  /** Goes with a connection that comes back, with what has come on it and is not answered. */
  | { readonly kind: 'returned'; readonly id: number; readonly unread: Buffer; readonly revision: Revision }
  /** A connection has ended. */
  | { readonly kind: 'ended'; readonly id: number }
  /** Requests over HTTP that were answered since this was last said. */
  | { readonly kind: 'answered'; readonly all: number; readonly kept: number }
  /** See `DnsRefused`. */
  | { readonly kind: 'refused'; readonly about: Parameters<DnsRefused> }
  | { readonly kind: 'counted'; readonly name: string; readonly help: string; readonly by: number }
  | {
      readonly kind: 'log'
      readonly level: LogLevel
      readonly parts: readonly string[]
      readonly message: string
      readonly fields: Readonly<Record<string, unknown>>
    }
