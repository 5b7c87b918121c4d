import { MusterError } from '../../lib/errors.js'

/** Whether a request may succeed later, for example after a restart of the agent or an election. */
export const isTransient = (error: unknown): error is MusterError =>
  error instanceof MusterError
  && (error.code === 'CLI_UNREACHABLE'
    || (error.code === 'CLI_ANSWER' && (error.status === 429 || error.status >= 500)))
