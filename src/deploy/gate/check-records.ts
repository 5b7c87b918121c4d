// The persisted form of a tracked check. It has no times, since a monotonic clock does not outlast the process.
import { fieldsOf, tryParseJson } from '../../lib/data/plain-data.js'
import { reasons, type TrackedCheck } from './tracked-checks.js'

export const encodeCheck = ({ version, ttlOwner, suspicion, failingSince, warningSince }: TrackedCheck): string =>
  JSON.stringify({
    version,
    ttlOwner,
    reason: suspicion?.reason,
    isFailing: failingSince !== undefined,
    isWarning: warningSince !== undefined,
  })

/** Cheaper than comparing the results of {@link encodeCheck}. */
export const hasSameRecord = (a: TrackedCheck, b: TrackedCheck): boolean =>
  a.version === b.version
  && a.ttlOwner === b.ttlOwner
  && a.suspicion?.reason === b.suspicion?.reason
  && (a.failingSince === undefined) === (b.failingSince === undefined)
  && (a.warningSince === undefined) === (b.warningSince === undefined)

/** A record that cannot be read makes its check count as edited. */
export function decodeCheck(text: string): TrackedCheck {
  const { version, ttlOwner, reason, isFailing, isWarning } = fieldsOf(tryParseJson(text))
  return {
    version: typeof version === 'string' ? version : 'unreadable',
    ttlOwner: typeof ttlOwner === 'string' ? ttlOwner : undefined,
    suspicion:
      reason === undefined ? undefined : { reason: reasons.find(one => one === reason) ?? 'edited', since: -Infinity },
    failingSince: isFailing === true ? -Infinity : undefined,
    warningSince: isWarning === true ? -Infinity : undefined,
    check: undefined,
  }
}
