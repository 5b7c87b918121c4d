import t from 'tap'
import {
  isAuthError,
  isEndpointError,
  isSafeToRetry,
  isUncertain,
} from '../../../../src/store/etcd/client/protocol/errors.js'
import { GrpcError, grpcCode } from '../../../../src/lib/grpc/grpc-error.js'

const { invalid, unknown, unavailable, failedPrecondition, exhausted, unauthenticated, denied, deadline } = grpcCode

/** Errors of etcd 3.4 to 3.7 as they are on the wire, and how the store reacts. */
const errors: readonly (readonly [code: number, text: string, reaction: string])[] = [
  [invalid, 'etcdserver: revision of auth store is old', 'login retry'],
  [unknown, 'auth: revision in header is old', 'login retry'],
  [unauthenticated, 'etcdserver: invalid auth token', 'login fail'],
  [invalid, 'etcdserver: user name is empty', 'login fail'],
  [denied, 'etcdserver: permission denied', 'fail'],
  [unavailable, 'etcdserver: no leader', 'switch retry'],
  [unavailable, 'etcdserver: not capable', 'switch retry'],
  [failedPrecondition, 'etcdserver: not capable', 'switch retry'],
  [unavailable, 'etcdserver: rpc not supported for learner', 'switch retry'],
  [failedPrecondition, 'etcdserver: rpc not supported for learner', 'switch retry'],
  [unknown, 'raft proposal dropped', 'switch retry'],
  [exhausted, 'etcdserver: too many requests', 'retry'],
  [unavailable, 'etcdserver: leader changed', 'switch uncertain'],
  [unavailable, 'etcdserver: server stopped', 'switch uncertain'],
  [unavailable, 'etcdserver: request timed out', 'switch uncertain'],
  [unavailable, 'etcdserver: request timed out, possibly due to previous leader failure', 'switch uncertain'],
  [unavailable, 'etcdserver: request timed out, possibly due to connection lost', 'switch uncertain'],
  [unavailable, 'etcdserver: request timed out, waiting for the applied index took too long', 'switch uncertain'],
  [deadline, 'context deadline exceeded', 'switch uncertain'],
]

void t.test('each etcd error is classified by whether it calls for a new login, another endpoint or a retry', t => {
  for (const [code, text, expected] of errors) {
    const error = new GrpcError(code, text)
    const reaction = [
      ...(isAuthError(error) ? ['login'] : []),
      ...(isEndpointError(error) ? ['switch'] : []),
      isSafeToRetry(error) ? 'retry' : isUncertain(error) ? 'uncertain' : 'fail',
    ]
    t.equal(reaction.join(' '), expected, `${code} ${text}`)
  }
  t.end()
})
