import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'
import { boolean, string } from '../../../lib/json/decoders.js'

export interface GrpcOptions extends PollTiming, Tls {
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
    grpc: {
      value: 'target',
      description:
        'gRPC health check: `host:port` or `host:port/service`. In a service, `true` means its address and port.',
      api: ['GRPC'],
    },
    grpc_use_tls: {
      value: 'flag',
      description: 'gRPC check with TLS.',
      default: false,
      api: ['GRPCUseTLS', 'grpc_use_tls'],
    },
  },
  polled: true,
  validate(written, diagnostics) {
    const target = String(written.grpc ?? '')
    const [address] = split(target)
    // The first slash of a URL is not the one before the service.
    validateAddress('grpc', /^\w+:\/\//.test(target) ? target : address, diagnostics)
  },
  options: written => {
    const [address, service] = split(String(written.grpc ?? ''))
    return {
      type: 'grpc',
      address,
      service,
      useTls: written.grpc_use_tls ?? false,
      ...pollTiming(written),
      ...tlsOptions(written),
    }
  },
  storedOptions: { address: string, service: string, useTls: boolean, ...timingValidators, ...tlsValidators },
}

/** Splits `host:port/service` at the first slash. The service is '' if there is none. */
function split(target: string): [address: string, service: string] {
  const slash = target.indexOf('/')
  return slash < 0 ? [target, ''] : [target.slice(0, slash), target.slice(slash + 1)]
}
