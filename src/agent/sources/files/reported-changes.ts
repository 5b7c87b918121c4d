import { difference, type ChangeOf, type Declared, type DeclaredChange } from '../../../config/index.js'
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
  const [services, checks] = [differences.services.filter(isChange), differences.checks.filter(isChange)]
  const serviceIds = new Set(services.filter(isDesiredByFile).map(({ id }) => id))
  const checkIds: string[] = []
  for (const { id, desired } of checks.filter(isDesiredByFile)) {
    if (after.checks.has(id)) checkIds.push(id)
    else if (desired !== undefined && desired.origin.originalId === undefined)
      serviceIds.add(desired.definition.serviceId)
  }
  return [
    ...removals('check', checks, before.checks),
    ...removals('service', services, before.services),
    ...[...serviceIds].flatMap(id => additionOrChange('service', id, before.services.get(id), after.services.get(id))),
    ...checkIds.flatMap(id => additionOrChange('check', id, before.checks.get(id), after.checks.get(id))),
    // Templates, watches and declared data.
    ...difference({ ...before, services: after.services, checks: after.checks }, after),
  ]
}

const removals = <Kind extends string, Item>(
  kind: Kind,
  differences: readonly Difference<unknown>[],
  declared: ReadonlyMap<string, Item>,
): readonly ChangeOf<Kind, Item>[] =>
  differences.flatMap(({ id, desired }) => {
    const before = declared.get(id)
    return desired === undefined && before !== undefined ? [{ kind, op: 'remove', id, before } as const] : []
  })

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
