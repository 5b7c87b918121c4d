import type { Caller } from '../../src/model/acl/access.js'
import { Authorizer, readRules } from '../../src/policy/index.js'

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
