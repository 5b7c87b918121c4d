export type {
  InternalResponse,
  ApiListener,
  EnrollmentHandler,
  RpcAuthorizer,
  RpcCallOptions,
  RpcRequirements,
  Failover,
  IncomingCall,
  InternalRequest,
  ProxyOptions,
  RequestRoute,
  RpcCaller,
  RpcClient,
  RpcHandler,
  RpcPort,
  RpcServer,
  RpcSink,
} from './types.js'
export { createRpcServer, type RpcServerOptions } from './server.js'
export { ClusterGuard } from './cluster-guard.js'
export { pinAddress } from './pinned-address.js'
export { createRpcClient } from './client.js'
export { isPortClosed, isTimeout, isUnreachable, unreachable, wasNotSent } from './unreachable.js'
export { RpcMethod, type ServerCaller } from './declared-method.js'
export * from './message-fields.js'
export { callEnrollment } from './enrollment-channel.js'
export { fetchCertificate, registerCertificateHandler } from './agent-certificates.js'
export { isBlockingQuery } from './outgoing-request.js'
export { remainingWaitMs, waitedParameter, withRemainingWait } from './remaining-wait.js'
