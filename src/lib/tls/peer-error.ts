import { MusterError } from '../errors.js'

/**
 * Why a peer was rejected. The log deduplicates by this small set, since untrusted peers control the rest of the
 * message.
 */
type PeerErrorKind = 'NO_CERTIFICATE' | 'STRANGER' | 'OTHER_KEY' | 'KEY_ALONE' | 'EXPIRED' | 'NOT_YET_VALID' | 'CLIENT'

/** Creates the error for a rejected peer, with the code `PEER_<kind>`. */
export const peerError = (kind: PeerErrorKind, reason: string, hint: string): MusterError =>
  new MusterError(`PEER_${kind}`, reason, { hint })
