import type { Caller } from '../../common/access.js'
import { MusterError } from '../../common/errors.js'
import type { Clock } from '../../common/clock.js'
import type { CallTerms } from '../../rpc/index.js'
import { Repeats, type Logger } from '../../telemetry/index.js'
import type { ServerInfo } from '../types.js'
import { wanAddress, wanName } from './known-servers.js'

/**
 * Of what servers of different datacenters call each other with: everybody is answered, who may see a server hears of
 * it, and what a caller says of servers counts only from one that is trusted.
 */
export const terms = {
  from: 'servers',
  needs: { decidedInside: 'server information is accepted only from callers with acl or operator write permission' },
  shows: 'nothing secret',
  wan: true,
  bodyLimit: 16 * 1024,
} as const satisfies CallTerms

/** Whose a call is; undefined for one whose token is not known in this datacenter. */
export async function whoCalls({ who }: { readonly who: () => Caller | Promise<Caller> }): Promise<Caller | undefined> {
  try {
    return await who()
  } catch (error) {
    if (error instanceof MusterError) return undefined
    throw error
  }
}

/**
 * Whether what a caller says of servers counts. Requests go there with their tokens, so it has to be somebody who could
 * get at those anyway.
 */
export const isTrusted = (caller: Caller | undefined): boolean =>
  caller !== undefined
  && (caller.unrestricted || caller.authorizer.allows('acl', 'write') || caller.authorizer.allows('operator', 'write'))

/** Tells of servers that want to be known, and are not trusted. */
export class StrangerLog {
  readonly #repeats: Repeats

  constructor(log: Logger, clock: Clock) {
    this.#repeats = new Repeats(log, clock)
  }

  tell(info: ServerInfo): void {
    this.#repeats.tell('warn', 'ignoring an untrusted server from another datacenter', wanName(info), {
      server: wanName(info),
      address: wanAddress(info),
      hint: 'its replication or agent token needs acl = "write" here; or join it from here: muster join -wan',
    })
  }
}
