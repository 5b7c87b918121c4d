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

/** Describes a network error as Go does, such as `connect: connection refused`. */
export function networkReason(error: unknown): string {
  // If a name has several addresses, Node tries each and aggregates the errors.
  const last: unknown = error instanceof AggregateError ? error.errors.at(-1) : error
  return reasons[errorCode(last) ?? ''] ?? errorMessage(last)
}

/** Formats the output of a check that could not connect: `dial tcp 127.0.0.1:81: connect: connection refused`. */
export const dialError = (network: 'tcp' | 'udp', address: string, error: unknown): string =>
  `dial ${network} ${address}: ${networkReason(error)}`
