import { errorCode, errorMessage } from '../errors.js'

const reasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connect: connection refused',
  ECONNRESET: 'connection reset by peer',
  EHOSTUNREACH: 'connect: no route to host',
  ENETUNREACH: 'connect: network is unreachable',
  ETIMEDOUT: 'connect: connection timed out',
  ENOENT: 'connect: no such file or directory',
  EACCES: 'connect: permission denied',
  ENOTFOUND: 'no such host',
  EAI_AGAIN: 'temporary failure in name resolution',
}

/** Returns the cause if a handshake has failed because the server responded in plain text. */
export const plainServerReason = (error: unknown): string | undefined =>
  /^ERR_SSL_(?:WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/.test(errorCode(error) ?? '')
    ? 'the server does not use TLS on this port'
    : undefined

/** Describes a network error as Go does, such as `connect: connection refused`. */
export const networkReason = (error: unknown): string =>
  reasons[errorCode(error) ?? ''] ?? plainServerReason(error) ?? errorMessage(error)

/** Formats the output of a check that could not connect: `dial tcp 127.0.0.1:81: connect: connection refused`. */
export const dialError = (network: 'tcp' | 'udp', address: string, error: unknown): string =>
  `dial ${network} ${address}: ${networkReason(error)}`
