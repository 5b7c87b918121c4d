import { MusterError } from '../../lib/errors.js'

/** Creates the error for a failed operation. The message appears in the transaction's error list. */
export const failure = (message: string): MusterError => new MusterError('TXN_FAILED', message, { status: 409 })

/** Creates the error for an operation that cannot be attempted. */
export const invalidOp = (message: string): MusterError => new MusterError('TXN_INVALID', message, { status: 409 })

/** Whether an error means that an operation was invalid, rather than that it failed. */
export const isInvalidOp = ({ code }: MusterError): boolean => code === 'TXN_INVALID' || code === 'REGISTER_INVALID'

/** Quotes a name like Go's `%q`. */
export const quoted = (text: string): string => JSON.stringify(text)
