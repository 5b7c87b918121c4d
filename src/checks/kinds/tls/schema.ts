import { validateAddress } from '../../schema/validate.js'
import type { KindOf, PollTiming, Tls } from '../../schema/kind.js'
import { pollTiming, timingValidators, tlsValidators, tlsOptions } from '../../schema/options.js'
import { boolean, number, optional, string } from '../../../lib/json/decoders.js'

export interface TlsCheckOptions extends PollTiming, Tls {
  readonly type: 'tls'
  readonly address: string
  /** Warn if the certificate expires in fewer days than this. */
  readonly warningDays: number
  /** Critical if the certificate expires in fewer days than this. */
  readonly criticalDays: number
  /** Whether the limit is a default, which shrinks for a short-lived certificate. Missing in data of 0.6.0. */
  readonly hasDefaultWarning?: boolean
  readonly hasDefaultCritical?: boolean
}

const defaultWarningDays = 28
const defaultCriticalDays = 7

/** Checks how long a server's certificate remains valid. */
export const tls: KindOf<TlsCheckOptions> = {
  name: 'tls',
  targets: ['tls'],
  example: { tls: 'shop.example.com:443', interval: '1h', advisory: true },
  keys: {
    tls: {
      value: 'target',
      description:
        'TLS certificate check: `host:port`. Warns and then turns critical as a certificate of the chain nears expiry. Critical if it is not trusted. In a service, `true` means its address and port.',
      api: ['TLS'],
    },
    tls_warning_days: {
      value: 'count',
      description:
        'Warn if the certificate expires in fewer days than this. Must be at least `tls_critical_days`. The default shrinks for a certificate that is issued for less than 90 days.',
      default: defaultWarningDays,
      api: ['TLSWarningDays', 'tls_warning_days'],
      schema: { minimum: 0 },
    },
    tls_critical_days: {
      value: 'count',
      description:
        'Critical if the certificate expires in fewer days than this. With 0, only after it has expired. The default shrinks for a certificate that is issued for less than 90 days.',
      default: defaultCriticalDays,
      api: ['TLSCriticalDays', 'tls_critical_days'],
      schema: { minimum: 0 },
    },
  },
  polled: true,
  validate(written, diagnostics) {
    validateAddress('tls', String(written.tls ?? ''), diagnostics)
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
      address: String(written.tls ?? ''),
      warningDays: Math.max(written.tls_warning_days ?? defaultWarningDays, criticalDays),
      criticalDays,
      hasDefaultWarning: written.tls_warning_days === undefined,
      hasDefaultCritical: written.tls_critical_days === undefined,
      ...pollTiming(written),
      ...tlsOptions(written),
    }
  },
  storedOptions: {
    address: string,
    warningDays: number,
    criticalDays: number,
    hasDefaultWarning: optional(boolean),
    hasDefaultCritical: optional(boolean),
    ...timingValidators,
    ...tlsValidators,
  },
}
