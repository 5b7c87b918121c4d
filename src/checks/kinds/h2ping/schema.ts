import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'
import { boolean, string } from '../../../lib/json/decoders.js'

export interface H2pingOptions extends PollTiming, Tls {
  readonly type: 'h2ping'
  readonly address: string
  readonly useTls: boolean
}

/** Pings an HTTP/2 server. */
export const h2ping: KindOf<H2pingOptions> = {
  name: 'h2ping',
  targets: ['h2ping'],
  example: { h2ping: '127.0.0.1:9000', h2ping_use_tls: false, interval: '10s' },
  keys: {
    h2ping: {
      value: 'target',
      description: 'HTTP/2 ping: `host:port`. In a service, `true` means its address and port.',
      api: ['H2PING'],
    },
    h2ping_use_tls: { value: 'flag', description: 'HTTP/2 ping with TLS.', default: true, api: ['H2PingUseTLS'] },
  },
  polled: true,
  validate(written, diagnostics) {
    validateAddress('h2ping', String(written.h2ping ?? ''), diagnostics)
  },
  options: written => ({
    type: 'h2ping',
    address: String(written.h2ping ?? ''),
    useTls: written.h2ping_use_tls ?? true,
    ...pollTiming(written),
    ...tlsOptions(written),
  }),
  storedOptions: { address: string, useTls: boolean, ...timingValidators, ...tlsValidators },
}
