import type { Member } from '../../cluster/index.js'
import type { Problem } from '../../lib/problem.js'
import type { ProblemSource } from './problem-list.js'

/**
 * The servers that enforce no ACLs while others do. Every server reports them.
 * @param self overrides this server's member record, which may be outdated
 */
export const enforcementProblems =
  (members: () => readonly Member[], self: { readonly name: string; readonly hasAcls: boolean }): ProblemSource =>
  ({ authorizer }) => {
    const others = members()
      .filter(({ name, status, tags }) => tags.role === 'consul' && status !== 'left' && name !== self.name)
      .map(({ name, status, tags }) => ({ name, status, hasAcls: tags.acls === '1' }))
    const servers = [{ ...self, status: 'alive' }, ...others]
    if (!servers.some(({ hasAcls }) => hasAcls)) return []
    return servers
      .filter(({ status, hasAcls }) => status === 'alive' && !hasAcls)
      .map(({ name }): Problem => ({
        code: 'acl-not-enforced',
        subject: authorizer.allows('node', 'read', name) ? name : 'a server',
        cause: 'it enforces no ACLs although other servers do, so it serves all data without a token',
        remedy: 'give it the "acl" settings of the other servers, and restart it',
        visibility: () => ({ requires: [{ resource: 'node', name }], otherwise: 'a server' }),
      }))
  }
