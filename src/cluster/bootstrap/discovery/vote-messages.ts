// Wire format of the election of the one server that bootstraps the cluster (see bootstrap-votes.ts). Some fields are
// sent under the names that earlier releases gave them: `carries`, `promised` and `meant`.

import { renameKeys } from '../../../lib/data/plain-data.js'
import { MessageReader } from '../../rpc/index.js'
import type { VoteResponse } from './bootstrap-votes.js'

/** A candidate's request for a bootstrap vote. */
export interface VoteRequest {
  /** The candidate's node ID. */
  readonly from: string
  /** Whether the candidate has a catalog from its time as a single server to import into the cluster. */
  readonly hasCatalog: boolean
  /** A random ID of this candidacy, not an ACL token. */
  readonly token: string
  /** The candidate's etcd version. */
  readonly etcd: string
}

export const encodeVoteRequest = (request: VoteRequest): object => renameKeys(request, { hasCatalog: 'carries' })

/** @throws MusterError CLUSTER_MESSAGE */
export function readVoteRequest(body: unknown): VoteRequest {
  const request = new MessageReader(body, 'a bootstrap vote request')
  return {
    from: request.text('from'),
    etcd: request.text('etcd'),
    hasCatalog: request.flag('carries'),
    token: request.text('token'),
  }
}

export const encodeVoteResponse = (response: VoteResponse): object => renameKeys(response, { granted: 'promised' })

/**
 * Whether a response grants the vote. A server that already belongs to a cluster sends the cluster's ID instead.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readVoteGranted(body: unknown): boolean {
  const response = new MessageReader(body, 'the response to a bootstrap vote request')
  return !response.has('cluster') && response.flag('promised')
}

/** The candidate's response to a voter that checks whether the candidacy it voted for is still running. */
export const encodeVoteValidity = (isValid: boolean): object => ({ meant: isValid })

/** @throws MusterError CLUSTER_MESSAGE */
export const readVoteValidity = (body: unknown): boolean =>
  new MessageReader(body, 'the response to a bootstrap vote query').flag('meant')
