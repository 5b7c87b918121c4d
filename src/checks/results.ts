import type { CheckResult } from './types.js'
import { formatDuration, milliseconds } from '../lib/time/duration.js'

export const critical = (output: string): CheckResult => ({ status: 'critical', output })

/** A check's timeout, as its output shows it. */
export const timeoutText = ({ timeout }: { readonly timeout: number }): string => formatDuration(milliseconds(timeout))

export const dialTimedOut = (options: { readonly address: string; readonly timeout: number }): CheckResult =>
  critical(`dial tcp ${options.address}: timed out after ${timeoutText(options)}`)
