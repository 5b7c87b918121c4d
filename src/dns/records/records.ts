import type { Instance, Topic } from '../../catalog/index.js'

/**
 * A resource record before encoding. Names have no trailing dot, TTLs are whole seconds, and addresses are 4 or 16
 * bytes. Identical records share one object, so a Set deduplicates them.
 */
export type DnsRecord =
  | { readonly type: 'A' | 'AAAA'; readonly name: string; readonly ttl: number; readonly address: Uint8Array }
  | { readonly type: 'CNAME' | 'NS' | 'PTR'; readonly name: string; readonly ttl: number; readonly target: string }
  | {
      readonly type: 'SRV'
      readonly name: string
      readonly ttl: number
      readonly priority: number
      readonly weight: number
      readonly port: number
      readonly target: string
    }
  | { readonly type: 'TXT'; readonly name: string; readonly ttl: number; readonly text: Uint8Array }
  | {
      readonly type: 'SOA'
      readonly name: string
      readonly ttl: number
      readonly primary: string
      readonly mailbox: string
      readonly serial: number
      readonly refresh: number
      readonly retry: number
      readonly expire: number
      readonly minimum: number
    }

/**
 * One instance's answer records and their additional records. Units with the same `key` are duplicates, and only the
 * first in an answer is used.
 */
export interface RecordUnit {
  readonly key: string
  /** Lower priorities come first, so that truncation drops backups before primaries. */
  readonly priority?: number
  readonly answers: readonly DnsRecord[]
  readonly additional: readonly DnsRecord[]
}

/** Instances that are returned although they are unhealthy, and their datacenter; '' for the local one. */
export interface CriticalInstances {
  readonly instances: readonly Instance[]
  readonly datacenter: string
}

/**
 * The complete answer to a question, before ordering and truncation. It is valid while the index of every topic in
 * `sources` is unchanged, for at most `maxAge` milliseconds (0: do not cache).
 */
export interface AnswerSet {
  readonly rcode: number
  readonly authoritative: boolean
  readonly units: readonly RecordUnit[]
  /** Whether all unit keys are unique, so that deduplication can be skipped. */
  readonly distinct: boolean
  /** Whether the units are returned in a new random order each time. */
  readonly shuffled: boolean
  /** The weight of each unit. If set, each answer has one unit, which is drawn by weight. */
  readonly weights?: readonly number[]
  /** Whether the units differ in priority. */
  readonly ranked: boolean
  /** Whether only the first unit is returned, because a name can have only one CNAME. */
  readonly oneOf: boolean
  /**
   * Whether the answer limit for plain UDP clients applies. It does for instances, which are alternatives, but not for
   * a node's records.
   */
  readonly isCounted: boolean
  /** Maximum units on any transport; 0 means all. Applying this limit does not count as truncation. */
  readonly limit: number
  readonly authority: readonly DnsRecord[]
  readonly additional: readonly DnsRecord[]
  readonly sources: readonly Topic[]
  readonly maxAge: number
  /** Whether it contains a SOA record, whose serial number depends on the time. */
  readonly isDated: boolean
  /** EDNS client subnet scope: whether the answer depends on the client. */
  readonly perClient: boolean
  /** Set if the answer, or a name that it follows, relies on `dns_config.serve_critical`. */
  readonly critical?: CriticalInstances | undefined
}

/** Wraps each record in its own unit. */
export const unitsOf = (records: readonly DnsRecord[]): RecordUnit[] =>
  records.map((record, at) => ({ key: String(at), answers: [record], additional: [] }))

export const isAddressRecord = (record: DnsRecord): boolean => record.type === 'A' || record.type === 'AAAA'
