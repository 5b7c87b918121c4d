import type { Caller } from '../../model/acl/access.js'
import { MusterError } from '../../lib/errors.js'
import type { CatalogReads, CatalogCommand } from '../api.js'

/**
 * Wraps a command in a permission check that depends on the state. The check runs on the same state as the plan, and
 * again on every retry, so there is no race between them.
 * @param check throws MusterError if the caller is not authorized
 */
export const guarded = <Result>(
  caller: Caller,
  command: CatalogCommand<Result>,
  check: (state: CatalogReads) => void,
): CatalogCommand<Result> =>
  caller.unrestricted
    ? command
    : state => {
        try {
          check(state)
        } catch (error) {
          if (error instanceof MusterError) return { rejection: error }
          throw error
        }
        return command(state)
      }
