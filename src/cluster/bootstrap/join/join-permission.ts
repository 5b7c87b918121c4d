import type { CatalogReads } from '../../../catalog/index.js'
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

/** @throws MusterError ACL_DENIED */
export function checkJoinPermission(caller: Caller, { id, name }: ServerInfo, state: CatalogReads | undefined): void {
  const accessor = caller.token?.accessor ?? ''
  if (state?.enrollments.allNamed(id).some(({ server, tokens }) => server && tokens.includes(accessor)) === true) return
  checkPermission(caller, 'acl', 'write', undefined, {
    message: `Permission denied: server '${name}' is new to this cluster and would receive the entire catalog: set its acl.tokens.agent to a token with acl:write until it has joined`,
  })
}
