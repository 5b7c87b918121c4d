import { errorCode } from '../errors.js'

/** Resolves to undefined if a file operation fails because the path does not exist. Other errors are rethrown. */
export const unlessMissing = <Result>(operation: Promise<Result>): Promise<Result | undefined> =>
  operation.catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return undefined
    throw error
  })
