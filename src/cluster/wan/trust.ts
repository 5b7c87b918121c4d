// Decides by ACL token whether to believe what a server of another datacenter reports about itself and other servers.

import type { Caller } from '../../model/acl/access.js'
import { MusterError } from '../../lib/errors.js'
import type { Clock } from '../../lib/async/clock.js'
import type { RpcRequirements } from '../rpc/index.js'
import { DeduplicatingLog, type Logger } from '../../lib/telemetry/index.js'
import type { ServerInfo } from '../types.js'
import { wanAddress, wanName } from './known-servers.js'

/**
 * Access requirements of WAN RPCs. Every caller gets a response, servers are listed only to callers that are trusted
 * or may read them, and server information is accepted only from trusted callers.
 */
export const wanAccess = {
  from: 'servers',
  requires: {
    checkedByHandler: 'server information is accepted only from callers with acl or operator write permission',
  },
  filtersBy: 'nothing',
  wan: true,
  bodyLimit: 16 * 1024,
} as const satisfies RpcRequirements

/** Resolves the caller of an RPC. Returns undefined if its token is unknown in this datacenter. */
export async function resolveWanCaller({
  authorize,
}: {
  readonly authorize: () => Caller | Promise<Caller>
}): Promise<Caller | undefined> {
  try {
    return await authorize()
  } catch (error) {
    if (error instanceof MusterError) return undefined
    throw error
  }
}

/**
 * Whether to accept server addresses from a caller. Users' requests are forwarded to those addresses with their ACL
 * tokens, so the caller must be privileged enough to obtain such tokens anyway.
 */
export const isTrusted = (caller: Caller | undefined): boolean =>
  caller !== undefined
  && (caller.unrestricted || caller.authorizer.allows('acl', 'write') || caller.authorizer.allows('operator', 'write'))

/** Warns, with repeats suppressed, that a server is ignored because its ACL token lacks the permissions. */
export class UntrustedServerLog {
  readonly #log: DeduplicatingLog

  constructor(log: Logger, clock: Clock) {
    this.#log = new DeduplicatingLog(log, clock)
  }

  warn(info: ServerInfo): void {
    this.#log.log('warn', 'ignoring an untrusted server from another datacenter', wanName(info), {
      server: wanName(info),
      address: wanAddress(info),
      hint: 'the replication or agent token of that server needs acl = "write" in this datacenter; or join that server from here: muster join -wan',
    })
  }
}
