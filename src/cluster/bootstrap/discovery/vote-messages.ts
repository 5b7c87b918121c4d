import { renameKeys } from '../../../lib/data/plain-data.js'
import { MessageReader } from '../../rpc/index.js'
import type { VoteResponse } from './bootstrap-votes.js'

/** A candidate's request for a bootstrap vote. */
export interface VoteRequest {
  readonly from: string
  readonly hasCatalog: boolean
  readonly token: string
  /** The candidate's etcd version. Earlier releases omit it. */
  readonly etcd: string | undefined
}

export const encodeVoteRequest = (request: VoteRequest): object => renameKeys(request, { hasCatalog: 'carries' })

/** @throws MusterError CLUSTER_MESSAGE */
export function readVoteRequest(body: unknown): VoteRequest {
  const request = new MessageReader(body, 'a bootstrap vote request')
  return {
    from: request.text('from'),
    etcd: request.optionalText('etcd'),
    hasCatalog: request.flag('carries'),
    token: request.text('token'),
  }
}

export const encodeVoteResponse = (response: VoteResponse): object => renameKeys(response, { granted: 'promised' })

/**
 * A server that already belongs to a cluster responds with the cluster's ID instead of a vote.
 * @throws MusterError CLUSTER_MESSAGE
 */
export function readVoteGranted(body: unknown): boolean {
  const response = new MessageReader(body, 'the response to a bootstrap vote request')
  return !response.has('cluster') && response.flag('promised')
}

export const encodeVoteValidity = (isValid: boolean): object => ({ meant: isValid })

/** @throws MusterError CLUSTER_MESSAGE */
export const readVoteValidity = (body: unknown): boolean =>
  new MessageReader(body, 'the response to a bootstrap vote query').flag('meant')
