import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'
import { boolean, string } from '../../../lib/json/decoders.js'

export interface TcpOptions extends PollTiming, Tls {
  readonly type: 'tcp'
  readonly address: string
  readonly useTls: boolean
}

export const tcp: KindOf<TcpOptions> = {
  name: 'tcp',
  targets: ['tcp'],
  example: { tcp: '127.0.0.1:5432', interval: '5s' },
  keys: {
    tcp: {
      value: 'target',
      description: 'TCP check: `host:port` must accept a connection. In a service, `true` means its address and port.',
      api: ['TCP'],
    },
    tcp_use_tls: { value: 'flag', description: 'TCP check with TLS.', default: false, api: ['TCPUseTLS'] },
  },
  polled: true,
  validate(written, diagnostics) {
    validateAddress('tcp', String(written.tcp ?? ''), diagnostics)
  },
  options: written => ({
    type: 'tcp',
    address: String(written.tcp ?? ''),
    useTls: written.tcp_use_tls ?? false,
    ...pollTiming(written),
    ...tlsOptions(written),
  }),
  storedOptions: { address: string, useTls: boolean, ...timingValidators, ...tlsValidators },
}
