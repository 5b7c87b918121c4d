import { collectDenials } from '../cluster/index.js'
import type { HttpServerOptions } from '../http/index.js'
import { providerFetch, Logins } from '../acl/auth/index.js'
import { type AgentRole, type RoleDeps, hasOwnCatalog } from './roles/role.js'
import { LocalCredentialFile } from './acl/local-credential-file.js'

/** Returns the HTTP server's ACL options; empty if ACLs are disabled. */
export function openHttpAcl(
  role: AgentRole,
  { settings, nodeId, rpc, tokens, denials, clock, log, closers }: RoleDeps,
): Pick<HttpServerOptions, 'acl' | 'access'> {
  const { acl, datacenter } = settings
  const { catalog, callers } = role
  if (callers === undefined) return {}
  const localCredential =
    settings.dataDir === '' ? undefined : new LocalCredentialFile(settings.dataDir, log.child('acl'))
  // Written now, because the disk may be full when it is needed.
  void localCredential?.write()
  closers.add('local credential', () => localCredential?.remove())
  const access = { permissions: callers, tokens, nodeName: settings.nodeName, denials, localCredential }
  // Only servers handle the ACL endpoints themselves.
  if (!hasOwnCatalog(role) || role.permissions === undefined) return { access }
  const closing = new AbortController()
  closers.add('logins', () => {
    closing.abort()
  })
  const { defaultPolicy, downPolicy } = acl
  return {
    acl: {
      permissions: role.permissions,
      logins: new Logins({ catalog, datacenter, providerFetch, clock, closing: closing.signal }),
      collectDenials: accessor =>
        collectDenials(
          { local: denials, servers: () => catalog.members.servers(), id: nodeId, rpc: rpc.client, clock },
          accessor,
        ),
      defaultPolicy,
      downPolicy,
    },
    access,
  }
}
