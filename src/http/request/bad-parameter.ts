import { MusterError } from '../../lib/errors.js'

/** The error for a request that has an invalid parameter. */
export const badParameter = (message: string, hint?: string): MusterError =>
  new MusterError('HTTP_PARAMETER', message, { status: 400, hint })
