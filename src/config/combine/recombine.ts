import type { Combined } from './combine.js'
import type { Contribution } from './contribution.js'
import { ReplacedMap } from './replaced-map.js'
import type { DeclaredEntries, DeclaredService } from '../types.js'

export interface Combination extends Combined {
  readonly contributions: readonly Contribution[]
  readonly scriptsAllowed: boolean
}

/** Maximum changed files for an incremental update. Beyond it, everything is combined again. */
const maxChanged = 50

/**
 * Updates the previous result incrementally if the changed files still declare the same IDs, as in nearly every reload.
 * Returns undefined if a full combine is needed.
 */
export function recombine(
  before: Combination | undefined,
  contributions: readonly Contribution[],
  scriptsAllowed: boolean,
): Combined | undefined {
  if (
    before?.contributions.length !== contributions.length
    || before.faults.length > 0
    || before.scriptsAllowed !== scriptsAllowed
  )
    return undefined
  if (dependsOnOthers(before.declared)) return undefined
  const changed: Contribution[] = []
  for (let i = 0; i < contributions.length; i++) {
    const now = contributions[i]
    const old = before.contributions[i]
    if (now === old) continue
    if (now === undefined || old === undefined || changed.length === maxChanged || !claimTheSame(old, now))
      return undefined
    changed.push(now)
  }
  const services = new Map<string, DeclaredService>()
  for (const contribution of changed)
    for (const { declared, claim } of contribution.services) services.set(claim.id, declared)
  const { declared, faults, checkFile } = before
  return {
    declared: {
      services: ReplacedMap.of(declared.services, services),
      checks: declared.checks,
      watches: declared.watches,
    },
    faults,
    checkFile,
  }
}

/** Whether any check belongs to a service that no file declares. Such a service may have been removed since. */
function dependsOnOthers({ services, checks }: DeclaredEntries): boolean {
  for (const {
    definition: { serviceId },
  } of checks.values())
    if (serviceId !== '' && !services.has(serviceId)) return true
  return false
}

/**
 * Whether two versions of a file claim the same IDs in the same order, and neither has watches, top-level checks or
 * scripts, which need further validation.
 */
function claimTheSame(a: Contribution, b: Contribution): boolean {
  if (a.file !== b.file || a.entries.watches.length + b.entries.watches.length > 0) return false
  if (a.checks.length + b.checks.length > 0 || a.services.length !== b.services.length) return false
  return a.services.every((service, i) => {
    const other = b.services[i]
    return (
      service.claim.held !== true
      && other?.claim.held !== true
      && service.claim.id === other?.claim.id
      && service.checks.length === other.checks.length
      && service.checks.every(
        (check, k) => check.id === other.checks[k]?.id && !check.script && other.checks[k]?.script === false,
      )
    )
  })
}
