import { isString } from '../../../lib/data/type-checks.js'
import { validateAddress } from '../../schema/validate.js'
import type { KindOf, Timed } from '../../schema/kind.js'
import { timed, timedValidators } from '../../schema/options.js'

export interface UdpOptions extends Timed {
  readonly type: 'udp'
  readonly address: string
}

export const udp: KindOf<UdpOptions> = {
  name: 'udp',
  targets: ['udp'],
  example: { udp: '127.0.0.1:27015', interval: '10s' },
  keys: { udp: { value: 'text', description: 'UDP check: `host:port` must not reject a datagram.', api: ['UDP'] } },
  polled: true,
  judge(written, findings) {
    validateAddress('udp', written.udp ?? '', findings)
  },
  options: written => ({ type: 'udp', address: written.udp ?? '', ...timed(written) }),
  kept: { address: isString, ...timedValidators },
}
