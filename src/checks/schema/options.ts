import { durationOf } from '../../lib/time/read-duration.js'
import { boolean, number, string } from '../../lib/json/decoders.js'
import type { WrittenCheck } from '../../generated/types.js'
import type { PollTiming, Tls } from './kind.js'

/** Minimum `interval`, in milliseconds. */
export const minInterval = 1000

const defaultTimeout = 10_000

/** Returns a check's interval and timeout. `fallback` is the default timeout in milliseconds. */
export function pollTiming(written: WrittenCheck, fallback = defaultTimeout): PollTiming {
  const timeout = durationOf(written.timeout) ?? 0
  return {
    interval: Math.max(durationOf(written.interval) ?? 0, minInterval),
    timeout: timeout > 0 ? timeout : fallback,
  }
}

export const timingValidators = { interval: number, timeout: number }

export const tlsOptions = (written: WrittenCheck): Tls => ({
  tlsServerName: written.tls_server_name ?? '',
  tlsSkipVerify: written.tls_skip_verify ?? false,
})

export const tlsValidators = { tlsServerName: string, tlsSkipVerify: boolean }
