import type { ServiceData } from './types.js'

/** A meta key that marks the "consul" service of a server. Declared services never have it. */
const serverMark = 'raft_version'

/** Whether this is the `consul` service that the cluster registered for a server. */
export const isServerService = ({ meta }: Pick<ServiceData, 'meta'>): boolean => meta !== null && serverMark in meta
