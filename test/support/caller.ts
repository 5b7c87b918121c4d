import type { Caller } from '../../src/model/acl/access.js'
import { Authorizer, AuthorizerCache, readRules } from '../../src/policy/index.js'

/** Returns a caller that has only these permissions, such as `node:write:n1`. A name that ends in `*` is a prefix. */
export const callerAllowed = (...permissions: readonly string[]): Caller =>
  callerWith(
    permissions
      .map(permission => permission.split(':'))
      .map(([resource, level, name]) =>
        name === undefined
          ? `${resource} = "${level}"`
          : `${resource}${name.endsWith('*') ? '_prefix' : ''} "${name.replace('*', '')}" { policy = "${level}" }`,
      )
      .join('\n'),
  )

/** Returns a caller that has these ACL rules, under a default policy of deny. */
export const callerWith = (rules: string): Caller => ({
  secret: 'secret',
  token: undefined,
  authorizer: new Authorizer([{ policy: 'test', rules: readRules(rules) }], 'deny'),
  unrestricted: false,
})

/** Returns a caller that may write every node and service, but whose token is bound to a node. */
export function callerBoundTo(node: string, isLocal = true): Caller {
  const rules = 'node_prefix "" { policy = "write" } service_prefix "" { policy = "write" }'
  const sources = [{ id: rules, policy: 'test', rules, language: 'current' } as const]
  const authorizer = new AuthorizerCache('deny').get(sources, { node, datacenter: 'dc1', isLocal })
  return { secret: 'secret', token: undefined, authorizer, unrestricted: false }
}
