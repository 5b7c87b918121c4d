import type { Cause } from '../../model/changes.js'

export const mirrorCause: Cause = { reason: 'mirrored from Consul' }
