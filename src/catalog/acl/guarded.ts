import type { Caller } from '../../acl/model/access.js'
import { MusterError } from '../../lib/errors.js'
import type { CatalogReads, Command } from '../api.js'

/**
 * Wraps a command in a permission check that depends on the state. The check runs on the same state as the plan, and
 * again on every retry, so there is no race between them.
 * @param check throws MusterError if the caller is not authorized
 */
export const guarded = <Result>(
  caller: Caller,
  command: Command<Result>,
  check: (state: CatalogReads) => void,
): Command<Result> =>
  caller.unrestricted
    ? command
    : state => {
        try {
          check(state)
        } catch (error) {
          if (error instanceof MusterError) return { refusal: error }
          throw error
        }
        return command(state)
      }
