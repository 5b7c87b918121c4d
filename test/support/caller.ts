import type { Caller } from '../../src/model/acl/access.js'
import { Authorizer, readRules } from '../../src/policy/index.js'

/** Returns a caller that has these ACL rules, under a default policy of deny. */
export const callerWith = (rules: string): Caller => ({
  secret: 'secret',
  token: undefined,
  authorizer: new Authorizer([{ policy: 'test', rules: readRules(rules) }], 'deny'),
  unrestricted: false,
})
