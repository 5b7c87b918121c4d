import { MusterError } from '../../lib/errors.js'

/** Consul's error for an operation that requires ACLs while they are disabled. */
export const aclDisabled = (): MusterError =>
  new MusterError('ACL_DISABLED', 'ACL support disabled', {
    status: 401,
    hint: 'ACLs are disabled on this agent: add "acl": {"enabled": true} to a configuration file and restart it',
  })
