import { MusterError, type MusterErrorOptions } from '../../lib/errors.js'

/** Maximum length of a provider's response or message that is quoted in an error. */
export const maxQuoted = 1024

/** A failed login. The status is 500, as in Consul. */
export const loginFailed = (message: string, options: MusterErrorOptions = {}): MusterError =>
  new MusterError('ACL_LOGIN_FAILED', message, options)

/** An invalid binding rule or auth method. The status is 500, as in Consul. */
export const invalidLoginConfig = (message: string, options: MusterErrorOptions = {}): MusterError =>
  new MusterError('ACL_INVALID', message, options)

/** An identity provider returned no usable response. The caller adds context to the message. */
export const providerError = (message: string, cause?: unknown): MusterError =>
  new MusterError('ACL_LOGIN_UNANSWERED', message, { cause })
