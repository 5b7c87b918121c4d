// A reload reports what has really happened, and `plan` predicts that report.
import type { ConfigPlan, DeclaredChange } from '../../../../src/config/index.js'
import { describe, ownIdOf, readCheck } from '../entries.js'
import { checksOf, hasService, runningAs, type Snapshot } from '../snapshot.js'
import { violated } from './violation.js'

const textOf = (changes: readonly DeclaredChange[]): string =>
  changes
    .map(({ op, kind, id }) => `${op} ${kind} ${id}`)
    .sort()
    .join(', ') || 'nothing'

type Outcome = Pick<ConfigPlan, 'changes' | 'settings' | 'needsRestart'>

const outcomeText = ({ changes, settings, needsRestart }: Outcome): string =>
  [textOf(changes), ...settings, ...needsRestart.map(({ key }) => `${key} after a restart`)].join(', ')

export function verifyPlan(planned: Outcome, applied: Outcome): void {
  if (outcomeText(planned) !== outcomeText(applied))
    violated('plan', `planned ${outcomeText(planned)}, but applied ${outcomeText(applied)}`)
}

export function verifyReport(before: Snapshot, now: Snapshot): void {
  // If something else has caused the reload, the snapshots also differ in that.
  const hasOtherCause = now.request !== undefined || now.reaped.length > 0 || now.containers !== before.containers
  if (now.reload === undefined || hasOtherCause) return
  const { changes } = now.reload
  for (const change of changes) {
    if (change.kind !== 'service' && change.kind !== 'check') continue
    if (change.kind === 'check') {
      // It may run under another ID.
      const check = readCheck((change.op === 'remove' ? change.before : change.declared).definition)
      const [present, absent] = change.op === 'remove' ? [before, now] : [now, before]
      if (runningAs(present, check) !== undefined && runningAs(absent, check) === undefined) continue
    }
    const [old, entry] = [before, now].map(state => state.services.get(change.id) ?? state.checks.get(change.id))
    const isTrue =
      fingerprint(before, change.id) !== fingerprint(now, change.id)
      && (change.op === 'remove'
        ? old !== undefined && (entry?.source !== old.source || change.kind === 'check')
        : entry !== undefined)
    if (!isTrue) violated('report', `reported "${textOf([change])}", but ${describe(old)} became ${describe(entry)}`)
  }
  for (const entry of [before, now].flatMap(({ services, checks }) => [...services.values(), ...checks.values()])) {
    // A check comes and goes with the service of a container, which a reload does not report.
    if ('service' in entry && hasService(before, entry.service) !== hasService(now, entry.service)) continue
    // Neither does it report that a container has replaced a registration, which may have overridden this check.
    const owner = before.checks.get(entry.id)?.service ?? ''
    if (before.services.get(owner)?.source === 'api' && now.services.get(owner)?.source === 'container') continue
    const both = [runningAs(before, entry), runningAs(now, entry)]
    const ids = both.flatMap(one => (one === undefined ? [] : 'service' in one ? [ownIdOf(one), one.service] : one.id))
    if (
      entry.source === 'file'
      && describe(both[0]) !== describe(both[1])
      && !changes.some(({ id }) => ids.includes(id))
    )
      violated('unreported', `${describe(both[0])} became ${describe(both[1])}, but the report has ${textOf(changes)}`)
  }
}

const fingerprint = (state: Snapshot, id: string): string =>
  JSON.stringify([
    state.services.get(id),
    checksOf(state, id),
    state.checks.get(id),
    state.checks.has(id) && state.declared.checks.get(id)?.isInside,
  ])
