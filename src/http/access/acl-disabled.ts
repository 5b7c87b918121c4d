import { MusterError } from '../../common/errors.js'

/** The refusal of what access control is needed for, where it is off, in Consul's words. */
export const aclDisabled = (): MusterError =>
  new MusterError('ACL_DISABLED', 'ACL support disabled', {
    status: 401,
    hint: 'ACLs are disabled on this agent: add "acl": {"enabled": true} to a configuration file and restart it',
  })
