import { MusterError } from '../../lib/errors.js'

/** Error that stops work on a request whose client has disconnected. No response is sent. */
export const aborted = (message: string): MusterError => new MusterError('HTTP_ABORTED', message, { status: 400 })

/** Whether work was aborted because its client has disconnected. */
export const isAbortError = (error: unknown): boolean => error instanceof MusterError && error.code === 'HTTP_ABORTED'
