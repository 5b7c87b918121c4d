import type { Combined, CombineProblem } from '../../combine/combine.js'
import type { Contribution } from '../../combine/contribution.js'
import { fileAndLine } from '../../file-and-line.js'
import { quote } from '../../read/key-diagnostic.js'
import type { DeclaredCheck } from '../../types.js'

/** Returns one check for each service ID that checks refer to and no file declares. */
export function orphanedChecks({ checks, services }: Combined['declared']): ReadonlyMap<string, DeclaredCheck> {
  const orphans = new Map<string, DeclaredCheck>()
  for (const check of checks.values()) {
    const { serviceId } = check.definition
    if (serviceId !== '' && !services.has(serviceId)) orphans.set(serviceId, check)
  }
  return orphans
}

/**
 * Finds an edit that gives a service a new ID while a check still refers to the previous one. The same instance would
 * then run without that check.
 */
export function changedIdProblem(
  before: Contribution,
  after: Contribution,
  orphans: ReadonlyMap<string, DeclaredCheck>,
): CombineProblem | undefined {
  const known = new Set(before.services.map(({ claim }) => claim.id))
  const added = new Map(
    after.services.filter(({ claim }) => !known.has(claim.id)).map(one => [one.declared.definition.name, one]),
  )
  for (const { claim, declared } of before.services) {
    const check = orphans.get(claim.id)
    const successor = added.get(declared.definition.name)
    if (check === undefined || successor === undefined) continue
    const diagnostic = {
      severity: 'error',
      code: 'unknown-service',
      at: successor.declared.origin,
      other: check.origin,
      message: `the service has the new ID ${quote(successor.claim.id)}, but the check at ${fileAndLine(check.origin)} still refers to ${quote(claim.id)}`,
      hint: `set "service_id" of that check to ${quote(successor.claim.id)}, or remove the check`,
    } as const
    return { contribution: after, kind: 'changed-id', diagnostic }
  }
  return undefined
}
