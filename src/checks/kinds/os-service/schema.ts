import { isString } from '../../../lib/data/type-checks.js'
import type { KindOf, Timed } from '../../schema/kind.js'
import { timed, timedValidators } from '../../schema/options.js'

export interface OsServiceOptions extends Timed {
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
      description: 'OS service check: the name of a systemd service.',
      api: ['OSService'],
    },
  },
  polled: true,
  options: written => ({ type: 'os_service', service: written.os_service ?? '', ...timed(written) }),
  kept: { service: isString, ...timedValidators },
}
