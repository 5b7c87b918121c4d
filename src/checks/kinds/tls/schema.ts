import { isNumber, isString } from '../../../lib/data/type-checks.js'
import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'

export interface TlsCheckOptions extends PollTiming, Tls {
  readonly type: 'tls'
  readonly address: string
  /** Warn if the certificate expires in fewer days than this. */
  readonly warningDays: number
  /** Critical if the certificate expires in fewer days than this. */
  readonly criticalDays: number
}

const defaultWarningDays = 28
const defaultCriticalDays = 7

/** Checks how long a server's certificate remains valid. */
export const tls: KindOf<TlsCheckOptions> = {
  name: 'tls',
  targets: ['tls'],
  example: { tls: 'shop.example.com:443', tls_warning_days: 28, interval: '1h' },
  keys: {
    tls: {
      value: 'text',
      description:
        'TLS certificate check: `host:port`. Warns and then turns critical as the certificate nears expiry. Critical if it is not trusted.',
      api: ['TLS'],
    },
    tls_warning_days: {
      value: 'count',
      description: 'Warn if the certificate expires in fewer days than this. Must be at least `tls_critical_days`.',
      default: defaultWarningDays,
      api: ['TLSWarningDays', 'tls_warning_days'],
      schema: { minimum: 0 },
    },
    tls_critical_days: {
      value: 'count',
      description: 'Critical if the certificate expires in fewer days than this. With 0, only after it has expired.',
      default: defaultCriticalDays,
      api: ['TLSCriticalDays', 'tls_critical_days'],
      schema: { minimum: 0 },
    },
  },
  polled: true,
  validate(written, diagnostics) {
    validateAddress('tls', written.tls ?? '', diagnostics)
    const { tls_warning_days: warning, tls_critical_days: critical = defaultCriticalDays } = written
    if (warning !== undefined && warning < critical) {
      diagnostics.error(
        ['tls_warning_days'],
        'out-of-range',
        `tls_warning_days is ${warning}, below tls_critical_days, which is ${critical}`,
        `set "tls_critical_days" to ${warning} or less`,
      )
    }
  },
  options: written => {
    const criticalDays = Math.max(written.tls_critical_days ?? defaultCriticalDays, 0)
    return {
      type: 'tls',
      address: written.tls ?? '',
      warningDays: Math.max(written.tls_warning_days ?? defaultWarningDays, criticalDays),
      criticalDays,
      ...pollTiming(written),
      ...tlsOptions(written),
    }
  },
  storedOptions: {
    address: isString,
    warningDays: isNumber,
    criticalDays: isNumber,
    ...timingValidators,
    ...tlsValidators,
  },
}
