import { MusterError } from '../lib/errors.js'

/*
 * Errors shared by all implementations of `Store`.
 */

export const storeClosed = (): MusterError =>
  new MusterError('STORE_CLOSED', 'the store is closed', {
    status: 503,
    hint: 'the agent is shutting down; try another server',
  })

/** The lease was revoked or expired before this call. */
export const leaseLost = (id: string): MusterError =>
  new MusterError('STORE_LEASE_LOST', `lease ${id} has ended`, { hint: 'create a new lease and write its keys again' })

/** The caller violated the store's contract; nothing was applied. */
export const invalidRequestError = (message: string): MusterError => new MusterError('STORE_INVALID', message)

/** A watch requested changes older than the retained history, which includes deletions. */
export const compacted = (after: number, oldest: number): MusterError =>
  new MusterError(
    'STORE_COMPACTED',
    `changes after revision ${after} are no longer known, only those after ${oldest}`,
    {
      hint: 'load the store again, then watch from the loaded revision',
    },
  )
