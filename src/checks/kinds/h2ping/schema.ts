import { isBoolean, isString } from '../../../lib/data/type-checks.js'
import { validateAddress } from '../../schema/validate.js'
import type { KindOf, Timed, Tls } from '../../schema/kind.js'
import { timed, timedValidators, tlsValidators, tlsOptions } from '../../schema/options.js'

export interface H2pingOptions extends Timed, Tls {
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
    h2ping: { value: 'text', description: 'HTTP/2 ping: `host:port`.', api: ['H2PING'] },
    h2ping_use_tls: { value: 'flag', description: 'HTTP/2 ping with TLS.', default: true, api: ['H2PingUseTLS'] },
  },
  polled: true,
  judge(written, findings) {
    validateAddress('h2ping', written.h2ping ?? '', findings)
  },
  options: written => ({
    type: 'h2ping',
    address: written.h2ping ?? '',
    useTls: written.h2ping_use_tls ?? true,
    ...timed(written),
    ...tlsOptions(written),
  }),
  kept: { address: isString, useTls: isBoolean, ...timedValidators, ...tlsValidators },
}
