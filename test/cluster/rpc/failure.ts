import { MusterError } from '../../../src/lib/errors.js'

/** What a call fails with. @throws when it succeeds, or fails with another kind of error */
export const failure = async (promise: Promise<unknown>): Promise<MusterError> => {
  try {
    await promise
  } catch (error) {
    if (error instanceof MusterError) return error
    throw error
  }
  throw new Error('it did not fail')
}
