import type { AclAuthorizer, Caller } from '../model/acl/access.js'
import { Authorizer } from './authorizer.js'

/**
 * Returns the caller for the local credential: it controls the agent, its node and every service. That is safe only on
 * the endpoints that concern this agent alone.
 * @param tokenless what the request would be without the credential; undefined if that cannot be resolved
 */
export function localCaller(node: string, tokenless: Caller | undefined): Caller {
  const rules = [
    { match: 'exact', resource: 'agent', name: node, level: 'write' },
    { match: 'exact', resource: 'node', name: node, level: 'write' },
    { match: 'prefix', resource: 'service', name: '', level: 'write' },
  ] as const
  const own = new Authorizer([{ policy: 'local credential of the agent', rules }], 'deny')
  const other = tokenless?.authorizer
  const authorizer: AclAuthorizer = {
    // Open requests compare it with that of the token, which is the only part that can change.
    fingerprint: other?.fingerprint ?? '',
    binding: undefined,
    allows: (...request) => own.allows(...request) || other?.allows(...request) === true,
    allowsSome: (...request) => own.allowsSome(...request) || other?.allowsSome(...request) === true,
    allowsAll: (...request) => own.allowsAll(...request) || other?.allowsAll(...request) === true,
    allowsSpelling: (...request) => own.allowsSpelling(...request),
    view: (...resources) => `local ${other?.view(...resources) ?? ''}`,
  }
  return { secret: '', token: undefined, ...tokenless, authorizer, unrestricted: false, local: { tokenless: other } }
}
