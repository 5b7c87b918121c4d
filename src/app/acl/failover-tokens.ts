import type { CatalogReads } from '../../catalog/index.js'
import { MusterError } from '../../lib/errors.js'
import type { ServerPermissions } from './server-permissions.js'

/**
 * Returns the tokens with which a machine's lookup fails over, in the order to try them. A server fetches
 * `NAME.service.DATACENTER` for its client agents with its own DNS token, so a failover may use that token too. If no
 * token can work, the result is the machine's token, so that its rejection is reported.
 */
export function failoverTokens(
  { tokens }: Pick<CatalogReads, 'tokens'>,
  permissions: Pick<ServerPermissions, 'ofSync'>,
  { machine, server }: { readonly machine: string; readonly server: string },
): readonly string[] {
  const candidates = server !== machine && readsInstances(permissions, server) ? [machine, server] : [machine]
  const global = candidates.filter(secret => tokens.withSecret(secret)?.local !== true)
  return global.length > 0 ? global : [machine]
}

function readsInstances(permissions: Pick<ServerPermissions, 'ofSync'>, secret: string): boolean {
  try {
    const { authorizer } = permissions.ofSync(secret)
    return authorizer.allowsSome('node', 'read') && authorizer.allowsSome('service', 'read')
  } catch (error) {
    if (error instanceof MusterError) return false
    throw error
  }
}
