import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming } from '../../schema/kind.js'
import { pollTiming, timingValidators } from '../../schema/options.js'
import { string } from '../../../lib/json/decoders.js'

export interface UdpOptions extends PollTiming {
  readonly type: 'udp'
  readonly address: string
}

export const udp: KindOf<UdpOptions> = {
  name: 'udp',
  targets: ['udp'],
  example: { udp: '127.0.0.1:27015', interval: '10s' },
  keys: {
    udp: {
      value: 'target',
      description:
        'UDP check: `host:port` must not reject a datagram. In a service, `true` means its address and port.',
      api: ['UDP'],
    },
  },
  polled: true,
  validate(written, diagnostics) {
    validateAddress('udp', String(written.udp ?? ''), diagnostics)
  },
  options: written => ({ type: 'udp', address: String(written.udp ?? ''), ...pollTiming(written) }),
  storedOptions: { address: string, ...timingValidators },
}
