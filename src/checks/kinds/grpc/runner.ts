import { isIPv6 } from 'node:net'
import { GrpcCall } from '../../../lib/grpc/call.js'
import { GrpcConnection } from '../../../lib/grpc/connection.js'
import { GrpcError, grpcCode, grpcCodeName } from '../../../lib/grpc/grpc-error.js'
import { bracketed, type HostPort } from '../../../lib/net/host-port.js'
import { integer, message, string } from '../../../lib/data/protobuf-schema.js'
import { MalformedMessage } from '../../../lib/data/protobuf.js'
import { readAddress } from '../../../lib/net/service-ports.js'
import { withDeadline } from '../../../lib/async/with-deadline.js'
import { timerDelay } from '../../../lib/async/clock.js'
import { containerMessageBytes } from '../../container-limits.js'
import { checkTls } from '../../check-tls.js'
import type { RunContext, PolledKind } from '../../types.js'
import { critical } from '../../results.js'

/** The two messages of grpc.health.v1. A response without a status means 0 (UNKNOWN). */
export const healthRequest = message({ service: [1, string] })
export const healthResponse = message({ status: [1, integer] })

/** Returns the enum name, such as `NOT_SERVING` for 2. */
const servingStatusName = (status: number): string =>
  ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'][status] ?? `status ${status}`

type Options = Parameters<PolledKind<'grpc'>['run']>[0]

/** The default of gRPC clients. */
const defaultMessageBytes = 4 * 1024 * 1024

/** Calls grpc.health.v1.Health/Check: SERVING is passing, anything else critical. */
export const grpc: PolledKind<'grpc'> = {
  type: 'grpc',
  async run(options, context) {
    const endpoint = await readAddress(options.address, 'tcp')
    if (typeof endpoint === 'string') return critical(endpoint)
    const target = options.service === '' ? options.address : `${options.address}/${options.service}`
    const outcome = await withDeadline<number | GrpcError>(context.signal, options.timeout, done =>
      checkHealth(options, endpoint, context, done),
    )
    if (outcome === 1) return { status: 'passing', output: `gRPC check ${target}: success` }
    const result = typeof outcome === 'string' ? new GrpcError(grpcCode.deadline, 'timed out') : outcome
    const reason =
      typeof result === 'number'
        ? servingStatusName(result)
        : `rpc error: code = ${grpcCodeName(result.code)} desc = ${result.details}`
    return critical(`gRPC check ${target}: ${reason}`)
  },
}

/** Requests the serving status over a new connection. Returns a function that closes the connection. */
function checkHealth(
  options: Options,
  endpoint: HostPort,
  { tls, isContainerCheck = false }: RunContext,
  done: (result: number | GrpcError) => void,
): () => void {
  const secure = options.useTls ? checkTls(options, tls, 'h2') : undefined
  const name = secure?.serverName ?? options.tlsServerName
  // The check's own deadline comes first, so that every timeout has the same output.
  const timeout = timerDelay(options.timeout + 1000)
  const origin = `${options.useTls ? 'https' : 'http'}://localhost`
  const target = { ...endpoint, tls: secure }
  const connection = new GrpcConnection(target, { name: options.address, origin, timeoutMs: timeout })
  const metadata = {
    ':authority':
      (isIPv6(name) ? bracketed(name) : name) || `${bracketed(endpoint.host.replace(/%.*/, ''))}:${endpoint.port}`,
    // The header allows eight digits.
    'grpc-timeout': `${Math.min(Math.ceil(options.timeout), 99_999_999)}m`,
  }
  const maxMessageBytes = isContainerCheck ? containerMessageBytes : defaultMessageBytes
  let status: number | undefined
  new GrpcCall(
    connection,
    { path: '/grpc.health.v1.Health/Check', metadata, timeout, maxMessageBytes },
    {
      opened: call => {
        call.write(healthRequest.encode({ service: options.service }), true)
      },
      message: bytes => {
        if (status !== undefined) throw new GrpcError(grpcCode.unimplemented, 'Too many responses received')
        try {
          status = healthResponse.decode(bytes).status
        } catch (error) {
          throw error instanceof MalformedMessage ? new GrpcError(grpcCode.internal, error.message) : error
        }
      },
      end: error => {
        done(error ?? status ?? new GrpcError(grpcCode.unimplemented, 'No message received'))
      },
    },
  )
  return () => {
    connection.close()
  }
}
