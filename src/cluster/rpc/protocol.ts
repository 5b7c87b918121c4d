import { MusterError } from '../../lib/errors.js'
import { tryParseJson } from '../../lib/data/plain-data.js'
import { ifValid, objectOrEmpty, orElse, string } from '../../lib/json/decoders.js'
import { outdatedRemedy, previousRelease, version } from '../../version.js'

/*
 * The HTTP protocol between agents: versions, header names, paths and the encoding of errors.
 */

/**
 * Supported protocol versions. New RPCs and optional fields need no new version. An incompatible change raises
 * `highest`. The next release then deletes the previous form of the RPC, and raises `lowest`.
 */
const supported = { lowest: 1, highest: 1 } as const

/** Request and response headers, in lowercase as Node reports them. */
export const headers = {
  /** `lowest-highest`; sent on every request and response. */
  protocol: 'muster-protocol',
  /** Marks a response that carries an encoded error. */
  error: 'muster-error',
  /** Number of agents that an HTTP API request has passed through. */
  hops: 'muster-hops',
  /** Proves that an RPC comes from a server of the same cluster. */
  proof: 'muster-proof',
  /** The agent is stopping or has lost its etcd. It has done nothing, so the request can go to another one. */
  elsewhere: 'muster-elsewhere',
  /** The agent has closed its port, and has done nothing. */
  closing: 'muster-closing',
  /** On every response of an overloaded server: the milliseconds for which it does not want work that can wait. */
  busy: 'muster-busy',
  /** Marks a request that can wait. No other request gets `deferred`. */
  deferrable: 'muster-deferrable',
  /** The server was busy and has done nothing. The sender repeats the request there. */
  deferred: 'muster-deferred',
  /** The sender's cluster ID. It has no meaning on the WAN port. */
  cluster: 'muster-cluster',
  /** The cluster ID that the sender expects at a WAN port. */
  wanCluster: 'muster-wan-cluster',
  /** The agent is not in the cluster that the request names, and has done nothing. */
  otherCluster: 'muster-other-cluster',
} as const

/** This agent's value for {@link headers.protocol}. */
export const protocolRange = `${supported.lowest}-${supported.highest}`

/** Paths for RPCs (`POST /rpc/<area>/<verb>`) and for the request that upgrades a plaintext connection. */
export const methodPath = '/rpc/'
export const pingPath = '/rpc/ping'

/** The name of the multiplexed protocol, for ALPN and the Upgrade header. */
export const multiplexProtocol = 'muster-multiplex'

/** A caller closes an idle connection before the server does, so it never uses one that is closing. In milliseconds. */
export const clientIdleMs = 30_000
export const serverTimeoutMs = { headers: 10_000, request: 120_000, idle: 90_000 }

/** The HTTP API's default, since its requests are forwarded, plus room for the headers that agents add. */
const maxHeaderBytes = 1024 * 1024 + 16 * 1024

/** Returns the error for a request whose URL and headers exceed the limit. */
export const oversizeError = (target: string, list: readonly string[]): MusterError | undefined =>
  list.reduce((sum, text) => sum + text.length, target.length) > maxHeaderBytes
    ? new MusterError(
        'CLUSTER_HEADERS',
        `Request URL and headers too large, max size: ${maxHeaderBytes} bytes (requests between agents).`,
        {
          status: 431,
        },
      )
    : undefined

/**
 * A request may pass through a client agent, a server, a server of another datacenter and the agent that owns the node.
 */
export const maxHops = 4

/**
 * Checks that the peer's version range overlaps ours.
 * @throws MusterError CLUSTER_PROTOCOL with both ranges
 */
export function checkProtocol(range: string | undefined, who: string): void {
  if (range === protocolRange) return
  const [, lowest, highest] = /^(\d{1,6})-(\d{1,6})$/.exec(range ?? '') ?? []
  if (lowest === undefined || highest === undefined) throw notMusterError(who)
  if (Number(lowest) <= supported.highest && Number(highest) >= supported.lowest) return
  throw new MusterError(
    'CLUSTER_PROTOCOL',
    `${who} speaks versions ${lowest} to ${highest} of the protocol between agents, this one ${supported.lowest} to ${supported.highest} (muster ${version})`,
    {
      status: 400,
      hint: 'upgrade the older agent so that both support a common protocol version',
    },
  )
}

export const notMusterError = (who: string): MusterError =>
  new MusterError('CLUSTER_PROTOCOL', `${who} does not speak muster's protocol`, {
    status: 400,
    hint: 'the cluster port (8301, WAN 8302) is for muster agents only; the HTTP API is on port 8500',
  })

/** The error for an agent without the multiplexed protocol. Status 503 makes that agent retry until its upgrade. */
export const outdatedError = (who: string): MusterError =>
  new MusterError('CLUSTER_OUTDATED', `${who} runs a release of muster that is older than ${previousRelease}`, {
    status: 503,
    hint: outdatedRemedy,
  })

/** Encodes an error for the peer. Anything but a MusterError becomes CLUSTER_INTERNAL with its message. */
export function encodeError(thrown: unknown): { readonly status: number; readonly json: string } {
  const error =
    thrown instanceof MusterError
      ? thrown
      : new MusterError('CLUSTER_INTERNAL', thrown instanceof Error ? thrown.message : String(thrown))
  const status = error.status >= 400 && error.status <= 599 ? error.status : 500
  return { status, json: JSON.stringify({ code: error.code, status, message: error.message, hint: error.hint }) }
}

const wireError = objectOrEmpty({
  code: orElse(string, 'CLUSTER_INTERNAL'),
  message: ifValid(string),
  hint: ifValid(string),
})

/** Decodes an error thrown by the peer. Anything else becomes CLUSTER_INTERNAL with its text. */
export function decodeError(status: number, text: string): MusterError {
  const { code, message = text.slice(0, 500), hint } = wireError(tryParseJson(text))
  // The peer may still be starting. Status 404 would look like a rejection, or like a missing object in the API.
  return new MusterError(code, message, { status: code === 'CLUSTER_UNKNOWN_METHOD' ? 503 : status, hint })
}
