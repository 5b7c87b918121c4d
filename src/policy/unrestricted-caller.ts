import type { Caller } from '../model/acl/access.js'
import { Authorizer } from './authorizer.js'

/** The caller of every request when ACLs are disabled. Shared, to avoid an allocation per request. */
export const unrestrictedCaller: Caller = {
  secret: '',
  token: undefined,
  authorizer: new Authorizer(
    [{ policy: 'access control is off', rules: [{ match: 'whole', resource: 'acl', level: 'write' }] }],
    'allow',
  ),
  unrestricted: true,
}
