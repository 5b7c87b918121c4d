import { durationOf } from '../../../lib/time/read-duration.js'
import { number } from '../../../lib/json/decoders.js'
import { validateDuration } from '../../schema/validate.js'
import type { KindOf } from '../../schema/kind.js'

export interface TtlOptions {
  readonly type: 'ttl'
  readonly ttl: number
}

/** The application must report at least every `ttl` milliseconds. */
export const ttl: KindOf<TtlOptions> = {
  name: 'ttl',
  targets: ['ttl'],
  example: { ttl: '30s' },
  keys: {
    ttl: {
      value: 'duration',
      description: 'TTL check: the application must report within this time.',
      api: ['TTL'],
    },
  },
  polled: false,
  validate(written, diagnostics) {
    const time = validateDuration(written, 'ttl', diagnostics)
    if (time !== undefined && time <= 0)
      diagnostics.error(['ttl'], 'bad-duration', `ttl is ${written.ttl ?? ''}, it must be above 0`)
    if (durationOf(written.interval) !== undefined) {
      diagnostics.error(
        ['interval'],
        'ttl-and-interval',
        'a ttl check has no interval: the application reports by itself',
        'remove interval, or replace ttl with another check type',
      )
    }
  },
  options: written => ({ type: 'ttl', ttl: durationOf(written.ttl) ?? 0 }),
  storedOptions: { ttl: number },
}
