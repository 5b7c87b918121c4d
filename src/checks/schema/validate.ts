import { isNonEmpty } from '../../lib/data/non-empty.js'
import { splitHostPort } from '../../lib/net/host-port.js'
import { durationOf } from '../../lib/time/read-duration.js'
import { isWellKnownService } from '../../lib/net/service-ports.js'
import type { WrittenCheck } from '../../generated/types.js'
import type { CheckDiagnostics } from './kind.js'

/** Validates a check's `host:port`. Diagnostics are reported at `key`. */
export function validateAddress(key: string, address: string, diagnostics: CheckDiagnostics): void {
  const parsed = splitHostPort(address)
  if (parsed === undefined) {
    const hint = address.includes('://')
      ? 'remove the scheme and ://'
      : /:.*:/.test(address)
        ? 'write an IPv6 address in brackets: "[::1]:80"'
        : `write ${key}: "host:port"`
    diagnostics.error(
      [key],
      'bad-address',
      `"${address}" is not host:port, with a port from 1 to 65535 or a service's name`,
      hint,
    )
  } else if (typeof parsed.port === 'string' && !isWellKnownService(parsed.port)) {
    diagnostics.warning(
      [key],
      'named-port',
      `"${address}" uses a named port: "${parsed.port}" must be in /etc/services where the check runs`,
      'use the port number',
    )
  }
}

/** Parses a duration of the check in milliseconds, and reports an error if it is invalid. */
export function validateDuration(
  written: WrittenCheck,
  key: 'interval' | 'timeout' | 'ttl' | 'deregister_critical_service_after',
  diagnostics: CheckDiagnostics,
): number | undefined {
  const text = written[key]
  const value = durationOf(text)
  if (value === undefined && isNonEmpty(text))
    diagnostics.error([key], 'bad-duration', `"${text}" is not a duration`, 'write it like "10s", "1m30s" or "300ms"')
  return value
}
