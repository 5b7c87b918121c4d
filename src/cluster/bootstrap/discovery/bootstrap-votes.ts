import type { CatalogSummary } from '../../server-messages.js'
import { quorum } from '../autopilot/health-rules.js'

/**
 * Elects exactly one bootstrap server among servers that know each other and belong to no cluster. The functions are
 * pure: they return the next state and actions. A server that previously ran alone, without etcd, may have a catalog.
 * Only the winner's catalog is imported into the cluster, so such a server is preferred.
 *
 * A server gives its bootstrap vote to one candidate at a time and persists it across restarts. A vote is for a token,
 * a random ID of one candidacy (not an ACL token). Only the candidate can abandon its token, and an abandoned token is
 * never valid again. A candidate wins once it holds enough votes for its current token, including its own, and never
 * abandons a winning token. No vote can therefore count for two bootstraps, even if messages are lost, duplicated or
 * delayed.
 */

/** The persisted part of the election. `vote.to` is the candidate's node ID, which may be this server's own. */
export interface BootstrapRecord {
  readonly vote?: { readonly to: string; readonly token: string } | undefined
  /** Set once this server has won the election. It is then bootstrapping, or has bootstrapped, the cluster. */
  readonly decided?: true | undefined
}

/** This server's state in the election. `self` is its node ID. */
export interface BootstrapState {
  readonly self: string
  /** The number of entries in the catalog that this server would import into the cluster. */
  readonly catalogSize: number
  readonly record: BootstrapRecord
  /** The servers that voted for this server's current token. */
  readonly granted: ReadonlySet<string>
}

/**
 * A server that currently responds. `cluster` is the ID of its cluster, if it has one. `expect` is its
 * `bootstrap_expect`, or 0 if that is not set.
 */
export interface ReachableServer {
  readonly id: string
  readonly expect: number
  readonly hasCatalog: boolean
  readonly catalog?: CatalogSummary
  readonly cluster?: string
}

/** The other servers as this one currently sees them. `expect` is this server's own `bootstrap_expect`. */
export interface PeerSnapshot {
  readonly expect: number
  readonly reachable: readonly ReachableServer[]
  /** Number of known servers, reachable or not, including this one. */
  readonly known: number
  /** An unused token, in case this server starts a candidacy. */
  readonly token: string
}

/** The next action, to be taken after the record is persisted. */
export type BootstrapAction =
  | { readonly do: 'request-votes'; readonly ids: readonly string[]; readonly token: string }
  /** Checks with the candidate that this server voted for whether its token is still valid. */
  | { readonly do: 'verify-vote'; readonly id: string; readonly token: string }
  | { readonly do: 'bootstrap' }
  /** Joins an existing cluster through the server with this node ID. */
  | { readonly do: 'join'; readonly id: string; readonly cluster: string }

/** In a denial, `to` is the candidate that holds the vote, or '' if the server cannot vote. */
export type VoteResponse = { readonly granted: true } | { readonly granted: false; readonly to: string }

export const initialBootstrapState = (self: string, catalogSize: number, record: BootstrapRecord): BootstrapState => ({
  self,
  catalogSize,
  record,
  granted: new Set(),
})

/**
 * Whether one server takes precedence as the bootstrap server: first the one with a catalog to import, then the lower
 * node ID.
 */
const takesPrecedence = (
  one: { readonly id: string; readonly hasCatalog: boolean },
  other: { readonly id: string; readonly hasCatalog: boolean },
): boolean => (one.hasCatalog === other.hasCatalog ? one.id < other.id : one.hasCatalog)

/**
 * Returns the votes that a candidate needs, including its own: the greater of `expect` and a majority of the known
 * servers.
 */
export const votesNeeded = (expect: number, known: number): number => Math.max(expect, quorum(known))

/** Returns the next state and actions. Called periodically. */
export function planBootstrap(
  state: BootstrapState,
  peers: PeerSnapshot,
): { readonly state: BootstrapState; readonly actions: readonly BootstrapAction[] } {
  const { self, record } = state
  if (record.decided === true) return { state, actions: [{ do: 'bootstrap' }] }
  const clusterMember = peers.reachable.find(({ cluster }) => cluster !== undefined)
  if (clusterMember?.cluster !== undefined)
    return {
      state: abandonCandidacy(state),
      actions: [{ do: 'join', id: clusterMember.id, cluster: clusterMember.cluster }],
    }
  if (record.vote !== undefined && record.vote.to !== self) {
    return { state, actions: [{ do: 'verify-vote', id: record.vote.to, token: record.vote.token }] }
  }
  if (!shouldBeCandidate(state, peers)) return { state: abandonCandidacy(state), actions: [] }
  return collectVotes(record.vote === undefined ? startCandidacy(state, peers.token) : state, peers)
}

/** Handles a vote request. The response may be sent only after the record is persisted. */
export function handleVoteRequest(
  state: BootstrapState,
  candidate: { readonly id: string; readonly hasCatalog: boolean },
  token: string,
): { readonly state: BootstrapState; readonly response: VoteResponse } {
  const { self, record } = state
  const hasCatalog = state.catalogSize > 0
  const from = candidate.id
  const { vote } = record
  if (vote?.to === from && vote.token === token) return { state, response: { granted: true } }
  const canGrant =
    vote === undefined
    || (vote.to === self && record.decided !== true && takesPrecedence(candidate, { id: self, hasCatalog }))
  if (!canGrant) return { state, response: { granted: false, to: vote.to } }
  return {
    state: { ...state, record: { vote: { to: from, token } }, granted: new Set() },
    response: { granted: true },
  }
}

/** Records another server's vote for a token. */
export function recordVote(state: BootstrapState, voter: string, token: string, peers: PeerSnapshot): BootstrapState {
  const { self, record } = state
  if (record.decided === true || record.vote?.to !== self || record.vote.token !== token) return state
  return markWonIfElected({ ...state, granted: new Set([...state.granted, voter]) }, peers)
}

/** Whether this server is still a candidate with this token. Servers that voted for it poll this. */
export const isVoteValid = (state: BootstrapState, token: string): boolean =>
  state.record.vote?.to === state.self && state.record.vote.token === token

/** Withdraws this server's vote after the candidate has abandoned the token. */
export function withdrawVote(state: BootstrapState, to: string, token: string): BootstrapState {
  const { vote } = state.record
  return vote?.to === to && vote.token === token && to !== state.self
    ? { ...state, record: {}, granted: new Set() }
    : state
}

/**
 * Whether this server should be the candidate: enough servers respond, and none has a larger catalog or otherwise takes
 * precedence. A server with neither `bootstrap_expect` nor a catalog does not compete.
 */
function shouldBeCandidate(state: BootstrapState, peers: PeerSnapshot): boolean {
  const { self, catalogSize } = state
  const { reachable, known } = peers
  const expect = expectedServers(state, peers)
  if (expect === 0 || reachable.length + 1 < votesNeeded(expect, known)) return false
  const bySize = allReportCatalogs(peers)
  return reachable.every(other => {
    const sizeDifference = bySize ? catalogSize - (other.catalog?.records ?? 0) : 0
    if (sizeDifference !== 0) return sizeDifference > 0
    return (
      (other.expect === 0 && !(bySize && other.hasCatalog))
      || takesPrecedence({ id: self, hasCatalog: catalogSize > 0 }, other)
    )
  })
}

/**
 * A server that runs no Raft reports no catalog size. If one is present, no server compares sizes, because two servers
 * could otherwise each wait for the other.
 */
const allReportCatalogs = ({ reachable }: PeerSnapshot): boolean =>
  reachable.every(({ catalog }) => catalog !== undefined)

/**
 * Returns the `bootstrap_expect` in effect. A server that has a catalog but no such setting uses the highest value of
 * the others, which would otherwise bootstrap without its catalog.
 */
export const expectedServers = ({ catalogSize }: BootstrapState, peers: PeerSnapshot): number =>
  peers.expect === 0 && catalogSize > 0 && allReportCatalogs(peers)
    ? Math.max(0, ...peers.reachable.map(({ expect }) => expect))
    : peers.expect

const startCandidacy = (state: BootstrapState, token: string): BootstrapState => ({
  ...state,
  record: { vote: { to: state.self, token } },
  granted: new Set(),
})

function abandonCandidacy(state: BootstrapState): BootstrapState {
  return state.record.vote?.to === state.self && state.record.decided !== true
    ? { ...state, record: {}, granted: new Set() }
    : state
}

function collectVotes(
  state: BootstrapState,
  peers: PeerSnapshot,
): { readonly state: BootstrapState; readonly actions: readonly BootstrapAction[] } {
  const tallied = markWonIfElected(state, peers)
  if (tallied.record.decided === true) return { state: tallied, actions: [{ do: 'bootstrap' }] }
  const ids = peers.reachable.filter(({ id }) => !state.granted.has(id)).map(({ id }) => id)
  return { state, actions: [{ do: 'request-votes', ids, token: state.record.vote?.token ?? '' }] }
}

function markWonIfElected(state: BootstrapState, peers: PeerSnapshot): BootstrapState {
  const expect = expectedServers(state, peers)
  const enough = expect > 0 && state.granted.size + 1 >= votesNeeded(expect, peers.known)
  return enough ? { ...state, record: { ...state.record, decided: true } } : state
}
