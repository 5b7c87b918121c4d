export type {
  ApiAnswer,
  ApiListener,
  ApiReader,
  CallAuthority,
  CallOptions,
  CallTerms,
  Failover,
  GatheredFrom,
  GatheredRead,
  JudgedCall,
  OwnRequest,
  ProxyOptions,
  RequestRoute,
  RpcCaller,
  RpcClient,
  RpcHandler,
  RpcPort,
  RpcServer,
  RpcSink,
  WholeAnswer,
} from './types.js'
export { createRpcServer, streamsPerConnection, type RpcServerOptions } from './server.js'
export { createRpcClient } from './client.js'
export { isUnreachable, wasNotSent } from './unreachable.js'
export { Shape } from './shape.js'
export { fetchCertificate, handOutCertificates } from './handed-certificates.js'
