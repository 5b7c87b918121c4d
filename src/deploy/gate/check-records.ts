// The persisted form of a tracked check. It has no times, since a monotonic clock does not outlast the process.
import { fieldsOf, tryParseJson, type Fields } from '../../lib/data/plain-data.js'
import { newReasons, type Blame } from './blame.js'
import type { TrackedCheck } from './tracked-checks.js'

export const encodeCheck = ({ version, ttlOwner, blame }: TrackedCheck): string =>
  JSON.stringify({
    version,
    ttlOwner,
    reason: reasonOf(blame),
    isFailing: blame.kind === 'critical' || blame.kind === 'new' || blame.kind === 'broken',
    isWarning: blame.kind === 'warning',
  })

function reasonOf(blame: Blame): string | undefined {
  if (blame.kind === 'new') return blame.reason
  if (blame.kind !== 'retesting' && blame.kind !== 'broken') return undefined
  return blame.before === 'passing' ? 'passed' : 'warned'
}

/** A record that cannot be read makes its check count as edited. */
export function decodeCheck(text: string): TrackedCheck {
  const fields = fieldsOf(tryParseJson(text))
  const { version, ttlOwner } = fields
  return {
    blame: decodeBlame(fields),
    version: typeof version === 'string' ? version : 'unreadable',
    ttlOwner: typeof ttlOwner === 'string' ? ttlOwner : undefined,
    check: undefined,
  }
}

function decodeBlame({ reason, isFailing, isWarning }: Fields): Blame {
  if (reason === 'passed' || reason === 'warned') {
    const before = reason === 'passed' ? 'passing' : 'warning'
    return { kind: isFailing === true ? 'broken' : 'retesting', before, since: undefined }
  }
  if (reason !== undefined)
    return { kind: 'new', reason: newReasons.find(one => one === reason) ?? 'edited', since: undefined }
  if (isFailing === true) return { kind: 'critical' }
  return { kind: isWarning === true ? 'warning' : 'passing' }
}
