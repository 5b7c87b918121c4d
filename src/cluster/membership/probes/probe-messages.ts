import { createHmac } from 'node:crypto'
import { MessageReader } from '../../rpc/index.js'
import { renameKeys } from '../../../lib/data/plain-data.js'

/*
 * The RPCs of an investigation. The leader calls every server, and each probes the suspect directly and through
 * witnesses.
 */

export const probeMethods = {
  /** From the leader to a server: check for signs of life from these members. */
  investigate: 'member/investigate',
  /** From a server to a client agent: probe these members. */
  witness: 'member/witness',
  /** To the member itself. */
  probe: 'member/probe',
} as const

/** Maximum members per request. */
export const maxProbed = 32

/** The response to `member/investigate`. */
export interface Evidence {
  /** The members whose heartbeats the server still receives. The store lost their leases, which the server restores. */
  readonly heartbeating: readonly string[]
  /** The members that responded to the server or to one of its witnesses. */
  readonly reached: readonly string[]
  /** The members whose cluster port refused the server's connection. */
  readonly closed: readonly string[]
  /** Whether the server is in contact with any client agent. */
  readonly hasAgents: boolean
  /** Whether it was recently too busy to read heartbeats or to probe. Undefined if that is not known. */
  readonly wasOverloaded?: boolean
}

const sign = (key: string, ...parts: readonly string[]): string =>
  createHmac('sha256', key).update(JSON.stringify(parts)).digest('base64url')

/** An agent's response to a probe. Only the agent and the servers have its key, so a witness cannot forge it. */
export const proofOfLife = (probeKey: string, nonce: string): string => sign(probeKey, probeMethods.probe, nonce)

/** Proves to a witness that a request comes from a server, with the witness's key. */
export const proofOfServer = (probeKey: string, nonce: string, ids: readonly string[]): string =>
  sign(probeKey, probeMethods.witness, nonce, ...ids)

/** @throws MusterError CLUSTER_MESSAGE */
export const readIds = (message: MessageReader, name: string): readonly string[] =>
  message.list(name, maxProbed, id => (typeof id === 'string' ? id : ''))

/** `heard` is the wire name of `heartbeating`. */
export const encodeEvidence = (evidence: Evidence): object => renameKeys(evidence, { heartbeating: 'heard' })

/** @throws MusterError CLUSTER_MESSAGE */
export function readEvidence(body: unknown): Evidence {
  const message = new MessageReader(body, 'the result of an investigation')
  return {
    heartbeating: readIds(message, 'heard'),
    reached: readIds(message, 'reached'),
    closed: message.has('closed') ? readIds(message, 'closed') : [],
    hasAgents: message.flag('hasAgents'),
    ...(message.has('wasOverloaded') && { wasOverloaded: message.flag('wasOverloaded') }),
  }
}
