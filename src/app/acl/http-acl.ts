import { collectDenials } from '../../cluster/index.js'
import type { HttpServerOptions } from '../../http/index.js'
import { ask, Logins } from '../../acl/auth/index.js'
import type { Role, RoleDeps } from '../roles/role.js'

/** Returns the HTTP server's ACL options; empty if ACLs are disabled. */
export function openHttpAcl(
  { catalog, rights, callers }: Role,
  { settings, nodeId, calls, tokens, refusals, clock, opened }: RoleDeps,
): Pick<HttpServerOptions, 'acl' | 'access'> {
  const { acl, datacenter } = settings
  if (callers === undefined) return {}
  const access = { rights: callers, tokens, nodeName: settings.nodeName, refusals }
  // Only servers handle the ACL endpoints themselves.
  if (rights === undefined) return { access }
  const closing = new AbortController()
  opened.add('logins', () => {
    closing.abort()
  })
  const { defaultPolicy, downPolicy } = acl
  return {
    acl: {
      rights,
      logins: new Logins({ catalog, datacenter, ask, clock, closing: closing.signal }),
      refused: accessor =>
        collectDenials(
          { own: refusals, servers: () => catalog.members.servers(), id: nodeId, rpc: calls.client, clock },
          accessor,
        ),
      defaultPolicy,
      downPolicy,
    },
    access,
  }
}
