import { MusterError } from '../../../lib/errors.js'

/**
 * Returns the error for an unknown Raft peer.
 * @param description `id "x"` or `address "x"`
 */
export const unknownPeer = (description: string): MusterError =>
  new MusterError('CLUSTER_UNKNOWN_PEER', `${description} was not found in the Raft configuration`, {
    hint: '"muster operator raft list-peers" shows the servers',
  })
