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
    diagnostics.error(
      [key],
      'bad-address',
      `"${address}" is not host:port, with a port from 1 to 65535 or a service's name`,
      addressHint(key, address),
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

function addressHint(key: string, address: string): string {
  const [, scheme, rest = ''] = /^(\w+):\/\/(.{0,200}?)\/?$/.exec(address) ?? []
  if (
    scheme === key
    && typeof splitHostPort(key === 'grpc' ? rest.replace(/\/.*/, '') : rest)?.port === 'number'
    && !/[@$*~{]/.test(rest)
  )
    return `write ${JSON.stringify(rest)}`
  if (address === 'false') return 'remove the key, or write true for the address and port of the service'
  if (address.includes('/')) return 'write only the host and the port, without a scheme or a path'
  if (/^[1-9]\d{0,4}$/.test(address) && Number(address) < 65_536) return `write "127.0.0.1:${address}"`
  if (/^[^[]*:.*:/.test(address)) return 'put an IPv6 address in brackets before the port, such as "[::1]:80"'
  return 'write the host, a colon and the port, such as "127.0.0.1:80"'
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
