import type { Enrollment } from '../../../catalog/index.js'
import { MusterError } from '../../../lib/errors.js'
import type { Caller } from '../../../model/acl/access.js'
import { checkPermission } from '../../../policy/index.js'
import type { RpcRequirements } from '../../rpc/index.js'
import type { ServerInfo } from '../../types.js'

/**
 * Access requirements of a join request; the handler authorizes the caller itself. The response holds nothing secret,
 * but Raft then replicates the entire catalog, token secrets included, so a new server needs acl:write or a server's
 * enrollment. Known servers (bootstrap participants and previous members) need no ACL token, since none exists before
 * ACLs are bootstrapped.
 */
export const joinRequirements: RpcRequirements = {
  from: 'servers',
  requires: {
    checkedByHandler:
      'a known server may join from its known address, and one that has enrolled; others need acl:write',
  },
  filtersBy: 'nothing',
}

/**
 * @param enrollment the one with the server's node ID
 * @throws MusterError ACL_DENIED
 */
export function checkMayJoin(caller: Caller, { name }: ServerInfo, enrollment: Enrollment | undefined): void {
  if (enrollment?.server === true && enrollment.tokens.includes(caller.token?.accessor ?? '')) return
  checkPermission(caller, 'acl', 'write', undefined, {
    message: `Permission denied: server '${name}' is new to this cluster and would receive the entire catalog: set its acl.tokens.agent to a token with acl:write until it has joined`,
  })
}

/**
 * Rejects a server that was removed with `muster remove`. It still has its secrets, and would otherwise rejoin by
 * itself.
 * @throws MusterError ACL_DENIED
 */
export function checkNotRemoved({ name }: ServerInfo, enrollment: Enrollment | undefined): void {
  if (enrollment?.removeTime !== undefined)
    throw new MusterError('ACL_DENIED', `server '${name}' was removed from this cluster with "muster remove"`, {
      status: 403,
      hint: 'to add it again, run "muster join" on it with a new server token, or empty its data directory',
    })
}
