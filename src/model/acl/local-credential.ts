/*
 * The local credential lets root and the agent's user operate one agent without a token. The agent writes a new one to
 * its data directory at each start. The CLI asks the agent for the file's path, and sends the credential only after the
 * agent has proved that it knows it and that nothing relays the connection.
 */
import type { Socket } from 'node:net'
import { isLoopback, peerAddress } from '../../lib/net/listen.js'

/** Separate from the token's header, so that no code that stores or forwards a token sees it. */
export const localCredentialHeader = 'x-muster-local-credential'

export const localCredentialFileName = 'local-credential'

export const localCredentialRoute = '/v1/agent/local-credential'

/** Endpoints under `/v1/agent/`. None of them reads or writes another node's entries, except as DNS shows them. */
const exactPaths: ReadonlySet<string> = new Set([
  ...['self', 'problems', 'overrides', 'sync', 'sources', 'templates', 'dns', 'dns/verdict'],
  ...['services', 'checks', 'export', 'service/register', 'maintenance', 'end-maintenance'],
  ...['config', 'plan', 'reload', 'enroll', 'init'],
])
const pathPrefixes = ['join/', 'service/deregister/', 'service/maintenance/']
const agentPrefix = '/v1/agent/'

/** Whether the credential applies to a path. The CLI sends it to no other, and the agent ignores it there. */
export function acceptsLocalCredential(path: string): boolean {
  const rest = path.startsWith(agentPrefix) ? path.slice(agentPrefix.length) : ''
  return exactPaths.has(rest) || pathPrefixes.some(prefix => rest.startsWith(prefix))
}

export type SocketEnds = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>

/**
 * Names a TCP connection within this machine, equally at both ends. The two halves of a tunnel or a proxy have
 * different names. Undefined for any other connection.
 */
export function localConnectionName(socket: SocketEnds): string | undefined {
  const own = peerAddress({ remoteAddress: socket.localAddress })
  const peer = peerAddress(socket)
  if (own === undefined || peer === undefined) return undefined
  if (own !== peer && !(isLoopback(own) && isLoopback(peer))) return undefined
  return [`${own} ${socket.localPort}`, `${peer} ${socket.remotePort}`].sort().join(' ')
}

/** @param connection the result of {@link localConnectionName}, or the real path of a Unix socket */
export const localCredentialProof = (credential: string, nonce: string, connection: string): string =>
  process
    .getBuiltinModule('node:crypto')
    .createHmac('sha256', credential)
    .update(JSON.stringify([nonce, connection]))
    .digest('hex')
