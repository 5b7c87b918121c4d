import type { KindOf, PollTiming } from '../../schema/kind.js'
import { pollTiming, timingValidators } from '../../schema/options.js'
import { string } from '../../../lib/json/decoders.js'

export interface OsServiceOptions extends PollTiming {
  readonly type: 'os_service'
  readonly service: string
}

export const osService: KindOf<OsServiceOptions> = {
  name: 'os_service',
  targets: ['os_service'],
  example: { os_service: 'nginx', interval: '10s' },
  keys: {
    os_service: {
      value: 'text',
      description: 'OS service check: the name of a systemd unit or a Windows service, or the label of a launchd job.',
      api: ['OSService'],
    },
  },
  polled: true,
  options: written => ({ type: 'os_service', service: written.os_service ?? '', ...pollTiming(written) }),
  storedOptions: { service: string, ...timingValidators },
}
