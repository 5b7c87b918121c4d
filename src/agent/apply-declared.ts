import type { Declared, DeclaredChange } from '../config/index.js'
import type { Registrations } from './registrations.js'

/** Returns the IDs of all checks declared in files, including service checks. */
function declaredCheckIds({ services, checks }: Declared): ReadonlySet<string> {
  const ids = new Set(checks.keys())
  for (const { definition } of services.values()) for (const check of definition.checks) ids.add(check.id)
  return ids
}

/**
 * Applies a config diff. Additions and updates come before removals, so a check that moves to another service, or out
 * of one, keeps its status.
 */
export function applyChanges(changes: readonly DeclaredChange[], wanted: Declared, registrations: Registrations): void {
  for (const change of changes)
    if (change.kind === 'service' && change.op !== 'remove') registrations.declareService(change.declared)
  for (const change of changes)
    if (change.kind === 'check' && change.op !== 'remove') registrations.declareCheck(change.declared)
  const removals = changes.filter(change => change.op === 'remove')
  if (removals.length === 0) return
  const checks = declaredCheckIds(wanted)
  for (const { kind, id } of removals) if (kind === 'check' && !checks.has(id)) registrations.withdrawCheck(id)
  for (const { kind, id } of removals) if (kind === 'service') registrations.withdrawService(id)
}
