import { MusterError } from '../../../src/lib/errors.js'

/** Returns the MusterError that a promise rejects with. Throws if it resolves or rejects with another error. */
export const failure = async (promise: Promise<unknown>): Promise<MusterError> => {
  try {
    await promise
  } catch (error) {
    if (error instanceof MusterError) return error
    throw error
  }
  throw new Error('the promise did not reject')
}
