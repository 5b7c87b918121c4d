import { isBoolean, isString } from '../../../lib/data/type-checks.js'
import { validateAddress } from '../../schema/validate.js'
import type { KindOf, Timed, Tls } from '../../schema/kind.js'
import { timed, timedValidators, tlsValidators, tlsOptions } from '../../schema/options.js'

export interface GrpcOptions extends Timed, Tls {
  readonly type: 'grpc'
  readonly address: string
  /** '' for the whole server. */
  readonly service: string
  readonly useTls: boolean
}

/** Calls the health service of a gRPC server. */
export const grpc: KindOf<GrpcOptions> = {
  name: 'grpc',
  targets: ['grpc'],
  example: { grpc: '127.0.0.1:9000/orders', interval: '10s' },
  keys: {
    grpc: { value: 'text', description: 'gRPC health check: `host:port` or `host:port/service`.', api: ['GRPC'] },
    grpc_use_tls: {
      value: 'flag',
      description: 'gRPC check with TLS.',
      default: false,
      api: ['GRPCUseTLS', 'grpc_use_tls'],
    },
  },
  polled: true,
  judge(written, findings) {
    validateAddress('grpc', split(written.grpc ?? '')[0], findings)
  },
  options: written => {
    const [address, service] = split(written.grpc ?? '')
    return {
      type: 'grpc',
      address,
      service,
      useTls: written.grpc_use_tls ?? false,
      ...timed(written),
      ...tlsOptions(written),
    }
  },
  kept: { address: isString, service: isString, useTls: isBoolean, ...timedValidators, ...tlsValidators },
}

/** Splits `host:port/service` at the first slash. The service is '' if there is none. */
function split(target: string): [address: string, service: string] {
  const slash = target.indexOf('/')
  return slash < 0 ? [target, ''] : [target.slice(0, slash), target.slice(slash + 1)]
}
