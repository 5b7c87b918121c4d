import { invalidAcl } from '../../../catalog/index.js'
import { isSecondary } from '../../../config/index.js'
import { unlessThrows } from '../../../lib/errors.js'
import type { RouteDeps } from '../../deps.js'
import { isLocalToken } from '../../request/acl-bodies.js'
import type { Operation } from '../../route.js'

/**
 * Selects the datacenter that handles an ACL request. Policies, roles and global tokens are written in the primary
 * datacenter; auth methods, binding rules and local tokens in their own.
 */
export interface AclHomes {
  /** For global objects. */
  readonly primary: Home
  /** For creating a token. */
  readonly newToken: Home
  /** For the token named in the path. */
  readonly token: Home
  /** For logging out the caller's own token. */
  readonly ownToken: Home
  /** For reading tokens: the primary datacenter, unless tokens are replicated to this one. */
  readonly tokenReads: Home
  /** For auth methods and binding rules. */
  readonly logins: Home
}

type Home = NonNullable<Operation['home']>

export function aclHomes({ settings, catalog }: Pick<RouteDeps, 'settings' | 'catalog'>): AclHomes {
  const primary = (): string => {
    const now = settings()
    return now.acl.enabled && isSecondary(now) ? now.primaryDatacenter : ''
  }
  const hasTokens = (): boolean => primary() === '' || settings().acl.enableTokenReplication
  const logins = (): string => {
    if (!hasTokens()) throw invalidAcl('Token replication is required for auth methods to function')
    return ''
  }
  return {
    primary,
    logins,
    newToken: ({ body }) => {
      if (!isLocal(body)) return primary()
      if (!hasTokens()) throw invalidAcl('Local tokens are disabled')
      return ''
    },
    token: ({ rest }) => (catalog.tokens.get(rest)?.local === true ? '' : primary()),
    ownToken: ({ secret }) => (catalog.tokens.withSecret(secret)?.local === false ? primary() : logins()),
    tokenReads: () => (hasTokens() ? '' : primary()),
  }
}

/** Whether a body describes a local token. An invalid body counts as local, so that the handler reports the error. */
function isLocal(body: Buffer): boolean {
  return unlessThrows(() => isLocalToken(body)) ?? true
}
