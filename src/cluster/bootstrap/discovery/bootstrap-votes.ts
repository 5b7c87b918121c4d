import type { CatalogSummary } from '../../server-messages.js'

/**
 * Elects exactly one bootstrap server among servers that know each other and belong to no cluster. The functions are
 * pure: they take events and return actions.
 *
 * A server gives its bootstrap vote (`promise`) to one candidate at a time and persists it across restarts. A vote is
 * for a token, a random ID of one candidacy (not an ACL token). Only the candidate can abandon its token, and an
 * abandoned token is never valid again. A candidate decides once it holds enough votes for its current token, including
 * its own, and never abandons a decided token. No vote can therefore count for two bootstraps, even if messages are
 * lost, duplicated or delayed.
 */

/** The persisted vote. `promise.to` is a node ID: the server's own while it is a candidate. */
export interface BootstrapRecord {
  readonly promise?: { readonly to: string; readonly token: string }
  /** This server holds enough votes and is bootstrapping, or has bootstrapped, the cluster. */
  readonly decided?: true
}

/** This server's state in the election. `self` is its node ID. */
export interface BootstrapState {
  readonly self: string
  /** The number of single-server records that this server has to import into the cluster. */
  readonly records: number
  readonly record: BootstrapRecord
  /** The servers that voted for this server's current token. */
  readonly granted: ReadonlySet<string>
}

/**
 * A server that currently responds. `cluster` is set if it belongs to one. `expect` is 0 if it has no
 * `bootstrap_expect`.
 */
export interface Reachable {
  readonly id: string
  readonly expect: number
  readonly carries: boolean
  readonly catalog?: CatalogSummary
  readonly cluster?: string
}

/** The other servers as this one currently sees them. `expect` is this server's own `bootstrap_expect`. */
export interface PeerSnapshot {
  readonly expect: number
  readonly reachable: readonly Reachable[]
  /** Number of known servers, reachable or not, including this one. */
  readonly known: number
  /** An unused token, in case this server starts a candidacy. */
  readonly token: string
}

/** The next action, to be taken after the record is persisted. */
export type BootstrapAction =
  | { readonly do: 'ask'; readonly ids: readonly string[]; readonly token: string }
  /** Checks with the candidate that this server voted for whether its token is still valid. */
  | { readonly do: 'verify'; readonly id: string; readonly token: string }
  | { readonly do: 'found' }
  | { readonly do: 'enter'; readonly id: string; readonly cluster: string }

export type VoteResponse = { readonly promised: true } | { readonly promised: false; readonly to: string }

export const initialBootstrapState = (self: string, records: number, record: BootstrapRecord): BootstrapState => ({
  self,
  records,
  record,
  granted: new Set(),
})

/**
 * Whether one server takes precedence as the bootstrap server: first the one with a catalog to import, then the lower
 * node ID.
 */
const isBefore = (
  one: { readonly id: string; readonly carries: boolean },
  other: { readonly id: string; readonly carries: boolean },
): boolean => (one.carries === other.carries ? one.id < other.id : one.carries)

/**
 * Returns the votes that a candidate needs, including its own: the greater of `expect` and a majority of the known
 * servers.
 */
export const votesNeeded = (expect: number, known: number): number => Math.max(expect, Math.floor(known / 2) + 1)

/** Returns the next state and actions. Called periodically. */
export function planBootstrap(
  founding: BootstrapState,
  around: PeerSnapshot,
): { readonly founding: BootstrapState; readonly actions: readonly BootstrapAction[] } {
  const { self, record } = founding
  if (record.decided === true) return { founding, actions: [{ do: 'found' }] }
  const formed = around.reachable.find(({ cluster }) => cluster !== undefined)
  if (formed?.cluster !== undefined)
    return { founding: giveUp(founding), actions: [{ do: 'enter', id: formed.id, cluster: formed.cluster }] }
  if (record.promise !== undefined && record.promise.to !== self) {
    return { founding, actions: [{ do: 'verify', id: record.promise.to, token: record.promise.token }] }
  }
  if (!isBootstrapServer(founding, around)) return { founding: giveUp(founding), actions: [] }
  return collectVotes(record.promise === undefined ? begin(founding, around.token) : founding, around)
}

/** Handles a vote request. The response may be sent only after the record is persisted. */
export function handleVoteRequest(
  founding: BootstrapState,
  asking: { readonly id: string; readonly carries: boolean },
  token: string,
): { readonly founding: BootstrapState; readonly answer: VoteResponse } {
  const { self, record } = founding
  const carries = founding.records > 0
  const from = asking.id
  const promise = record.promise
  if (promise?.to === from && promise.token === token) return { founding, answer: { promised: true } }
  const free =
    promise === undefined || (promise.to === self && record.decided !== true && isBefore(asking, { id: self, carries }))
  if (!free) return { founding, answer: { promised: false, to: promise.to } }
  return {
    founding: { ...founding, record: { promise: { to: from, token } }, granted: new Set() },
    answer: { promised: true },
  }
}

/** Records another server's vote for a token. */
export function recordVote(founding: BootstrapState, by: string, token: string, around: PeerSnapshot): BootstrapState {
  const { self, record } = founding
  if (record.decided === true || record.promise?.to !== self || record.promise.token !== token) return founding
  return decide({ ...founding, granted: new Set([...founding.granted, by]) }, around)
}

/** Whether this server is still a candidate with this token. Servers that voted for it poll this. */
export const isVoteValid = (founding: BootstrapState, token: string): boolean =>
  founding.record.promise?.to === founding.self && founding.record.promise.token === token

/** Withdraws this server's vote after the candidate has abandoned the token. */
export function withdrawVote(founding: BootstrapState, to: string, token: string): BootstrapState {
  const { promise } = founding.record
  return promise?.to === to && promise.token === token && to !== founding.self
    ? { ...founding, record: {}, granted: new Set() }
    : founding
}

/** Whether this server should be the candidate: enough servers respond, and no eligible one takes precedence. */
function isBootstrapServer(founding: BootstrapState, around: PeerSnapshot): boolean {
  const { self, records } = founding
  const { reachable, known } = around
  const expect = expectedServers(founding, around)
  if (expect === 0 || reachable.length + 1 < votesNeeded(expect, known)) return false
  const bySize = allReportCatalogs(around)
  return reachable.every(other => {
    const larger = bySize ? records - (other.catalog?.records ?? 0) : 0
    if (larger !== 0) return larger > 0
    return (other.expect === 0 && !(bySize && other.carries)) || isBefore({ id: self, carries: records > 0 }, other)
  })
}

/**
 * Servers of earlier releases report no catalog size. If one is present, no server compares sizes, because two servers
 * could otherwise each wait for the other.
 */
const allReportCatalogs = ({ reachable }: PeerSnapshot): boolean =>
  reachable.every(({ catalog }) => catalog !== undefined)

/**
 * A server with data but no `bootstrap_expect` uses the highest value of the others, which would otherwise bootstrap
 * without its data.
 */
const expectedServers = ({ records }: BootstrapState, around: PeerSnapshot): number =>
  around.expect === 0 && records > 0 && allReportCatalogs(around)
    ? Math.max(0, ...around.reachable.map(({ expect }) => expect))
    : around.expect

const begin = (founding: BootstrapState, token: string): BootstrapState => ({
  ...founding,
  record: { promise: { to: founding.self, token } },
  granted: new Set(),
})

function giveUp(founding: BootstrapState): BootstrapState {
  return founding.record.promise?.to === founding.self && founding.record.decided !== true
    ? { ...founding, record: {}, granted: new Set() }
    : founding
}

function collectVotes(
  founding: BootstrapState,
  around: PeerSnapshot,
): { readonly founding: BootstrapState; readonly actions: readonly BootstrapAction[] } {
  const decided = decide(founding, around)
  if (decided.record.decided === true) return { founding: decided, actions: [{ do: 'found' }] }
  const ids = around.reachable.filter(({ id }) => !founding.granted.has(id)).map(({ id }) => id)
  return { founding, actions: [{ do: 'ask', ids, token: founding.record.promise?.token ?? '' }] }
}

function decide(founding: BootstrapState, around: PeerSnapshot): BootstrapState {
  const expect = expectedServers(founding, around)
  const enough = expect > 0 && founding.granted.size + 1 >= votesNeeded(expect, around.known)
  return enough ? { ...founding, record: { ...founding.record, decided: true } } : founding
}
