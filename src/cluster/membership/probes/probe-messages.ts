import { createHmac } from 'node:crypto'
import { readSealedReport } from './sealed-report.js'
import { items, RpcMethod, text } from '../../rpc/index.js'
import { boolean, number, object, optional, orElse, renamed, string, type Decoded } from '../../../lib/json/decoders.js'

/*
 * The RPCs of an investigation. The leader calls every server, and each probes the suspect directly and through
 * witnesses.
 */

/** Maximum members per request. */
export const maxProbed = 32

const strings = items(orElse(string, ''), maxProbed)

const evidence = object({
  /** The members whose heartbeats the server still receives. The store lost their leases, which the server restores. */
  heartbeating: renamed('heard', strings),
  /** The members that responded to the server or to one of its witnesses. */
  reached: strings,
  /** The members whose cluster port refused the server's connection. */
  closed: strings,
  /** Whether the server is in contact with any client agent. */
  hasAgents: boolean,
  /** Whether it was recently too busy to read heartbeats or to probe. Undefined if that is not known. */
  wasOverloaded: optional(boolean),
})
export type Evidence = Decoded<typeof evidence>

/** `report` is a sealed status report, or ''. */
const probeResponse = object({ proof: text, report: readSealedReport })
export type ProbeResponse = Decoded<typeof probeResponse>

export const probeMethods = {
  /** From the leader to a server: check for signs of life from these members. */
  investigate: new RpcMethod('member/investigate', object({ ids: strings, recentMs: optional(number) }), evidence),
  /** From a server to a client agent: probe these members. The response's lists are in the order of the IDs. */
  witness: new RpcMethod(
    'member/witness',
    object({ ids: strings, nonce: text, proof: text }),
    object({ proofs: strings, reports: items(readSealedReport, maxProbed) }),
  ),
  /** To the member itself. */
  probe: new RpcMethod('member/probe', object({ nonce: text }), probeResponse),
}

const sign = (key: string, ...parts: readonly string[]): string =>
  createHmac('sha256', key).update(JSON.stringify(parts)).digest('base64url')

/** An agent's response to a probe. Only the agent and the servers have its key, so a witness cannot forge it. */
export const proofOfLife = (probeKey: string, nonce: string): string => sign(probeKey, probeMethods.probe.name, nonce)

/** Proves to a witness that a request comes from a server, with the witness's key. */
export const proofOfServer = (probeKey: string, nonce: string, ids: readonly string[]): string =>
  sign(probeKey, probeMethods.witness.name, nonce, ...ids)
