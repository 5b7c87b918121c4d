import { isBlockingQuery } from '../../cluster/rpc/index.js'

/** The endpoints that stream their response, or wait without an index. */
const waitingTargets =
  /^\/(?:v1\/agent\/(?:monitor|stream|metrics\/stream|end-maintenance|service\/.*[?&]hash=[^&])|debug\/pprof\/)/

/** Whether a request is meant to stay open for a long time. */
export const isWaitingRequest = (method: string, target: string): boolean =>
  isBlockingQuery(method, target) || waitingTargets.test(target)
