import {
  difference,
  type ChangeOf,
  type CheckDefinition,
  type Declared,
  type DeclaredChange,
  type DeclaredService,
  type ServiceDefinition,
} from '../../../config/index.js'
import { sameData } from '../../../lib/data/plain-data.js'
import { isChange, type Difference, type Differences } from '../../reconcile/compare.js'
import type { Declarations } from '../source.js'
import { fileKind } from './kind.js'

const isDesiredByFile = ({ desired }: Difference<unknown>): boolean => desired?.origin.source === fileKind

/**
 * Describes the differences that concern the files, for `reload` and `plan`. A check inside a service counts as a part
 * of that service. For services and checks, `before` only provides the details of a change.
 */
export function reportedChanges(
  differences: Differences,
  before: Declarations & Partial<Declared>,
  after: Declared,
): readonly DeclaredChange[] {
  const services = differences.services.filter(isChange)
  const checks = byDeclaredId(differences.checks, after).filter(isChange)
  const serviceIds = new Set(services.filter(isDesiredByFile).map(({ id }) => id))
  const checkIds: string[] = []
  for (const { id, desired } of checks.filter(isDesiredByFile)) {
    if (after.checks.has(id)) checkIds.push(id)
    else if (desired !== undefined && desired.origin.originalId === undefined)
      serviceIds.add(desired.definition.serviceId)
  }
  return [
    ...removals(
      'check',
      checks.filter(one => isCheckRemoved(one, after)),
      before.checks,
    ),
    ...removals(
      'service',
      services.filter(({ desired }) => desired === undefined),
      before.services,
    ),
    ...services.flatMap(one => handover(one, before.services.get(one.id))),
    ...[...serviceIds].flatMap(id => additionOrChange('service', id, before.services.get(id), after.services.get(id))),
    ...checkIds.flatMap(id => additionOrChange('check', id, before.checks.get(id), after.checks.get(id))),
    // Templates, watches and declared data.
    ...difference({ ...before, services: after.services, checks: after.checks }, after),
  ]
}

/** A file's check that appears or disappears under a substitute ID is reported under its own. */
function byDeclaredId(checks: Differences['checks'], after: Declared): Differences['checks'] {
  const desired = new Map(checks.filter(isDesiredByFile).map(one => [one.id, one.desired?.definition.serviceId]))
  return checks.map(check => {
    const entry = check.desired ?? check.running
    const id = entry?.origin.source === fileKind ? entry.origin.originalId : undefined
    if (id === undefined) return check
    const regainsId = desired.has(id) && (after.checks.has(id) || desired.get(id) === entry?.definition.serviceId)
    return regainsId ? check : { ...check, id }
  })
}

/** A different check may get the ID of a removed one. */
function isCheckRemoved({ id, running, desired }: Difference<CheckDefinition>, after: Declared): boolean {
  if (desired === undefined) return true
  if (running?.origin.source !== fileKind || (desired.origin.source === fileKind && after.checks.has(id))) return false
  const continues = desired.origin.source === fileKind || desired.origin.inheritedFrom !== undefined
  return !continues || desired.definition.serviceId !== running.definition.serviceId
}

const removals = <Kind extends string, Item>(
  kind: Kind,
  differences: readonly Difference<unknown>[],
  declared: ReadonlyMap<string, Item>,
): readonly ChangeOf<Kind, Item>[] =>
  differences.flatMap(({ id }) => {
    const before = declared.get(id)
    return before === undefined ? [] : [{ kind, op: 'remove', id, before } as const]
  })

/** A service that the files give up stays if a container has been waiting for its ID. */
function handover(
  { id, running, desired }: Difference<ServiceDefinition>,
  before: DeclaredService | undefined,
): readonly DeclaredChange[] {
  if (!before || !desired || running?.origin.source !== fileKind || desired.origin.source === fileKind) return []
  return [{ kind: 'service', op: 'change', id, before, declared: { ...before, definition: desired.definition } }]
}

function additionOrChange<Kind extends string, Item extends { readonly definition: unknown }>(
  kind: Kind,
  id: string,
  before: Item | undefined,
  declared: Item | undefined,
): readonly ChangeOf<Kind, Item>[] {
  if (declared === undefined) return []
  if (before === undefined) return [{ kind, op: 'add', id, declared }]
  if (sameData(before.definition, declared.definition)) return [{ kind, op: 'add', id, declared, isRestored: true }]
  return [{ kind, op: 'change', id, declared, before }]
}
