import { hash } from 'node:crypto'
import type { CheckDefinition } from '../../config/index.js'
import { grouped } from '../../lib/data/grouped.js'
import { isGeneratedId } from '../../model/catalog/generated-ids.js'
import type { CheckIdentity } from '../persistence/persisted-format.js'
import { memoizeWeakly } from '../../lib/data/memoize.js'

export interface IdentifiedCheck extends CheckIdentity {
  readonly id: string
  /** Set for a registration, which only a check with the same ID can precede. */
  readonly hasFixedId?: boolean
}

const digestOf = (value: unknown): string => hash('sha256', JSON.stringify(value), 'base64url').slice(0, 10)

/** Leaves out the address and port of the service. Only an HTTP check has more in its target, such as a path. */
const relativeTargetOf = ({ kind, written }: CheckDefinition): string =>
  digestOf({ ...kind, interval: 0, timeout: 0, address: '', url: written.HTTP })

/** TTL checks have no target, so their names and notes tell them apart. */
export const identityOf = memoizeWeakly((definition: CheckDefinition): CheckIdentity => {
  const { serviceId, kind, name, notes, successBeforePassing, failuresBeforeWarning, failuresBeforeCritical } =
    definition
  const labels = kind.type === 'ttl' ? [/^Service '.*' check$/.test(name) ? '' : name, notes] : []
  return {
    serviceId,
    type: kind.type,
    hash: digestOf([kind, successBeforePassing, failuresBeforeWarning, failuresBeforeCritical, labels]),
    ...('interval' in kind && { target: digestOf({ ...kind, interval: 0, timeout: 0 }) }),
    ...(definition.followsService === true && { relativeTarget: relativeTargetOf(definition) }),
  }
})

const hasGeneratedId = ({ id, serviceId, hasFixedId = false }: IdentifiedCheck): boolean =>
  !hasFixedId && isGeneratedId(id, serviceId)

/** What two versions of one check have in common, from the strongest evidence to the weakest. */
const criteria: readonly ((check: IdentifiedCheck) => readonly string[])[] = [
  check => [check.id, check.serviceId, check.hash],
  check => [hasGeneratedId(check) ? '' : check.id, check.serviceId, check.hash],
  check => [check.id, check.serviceId, check.target ?? check.hash],
  check => [hasGeneratedId(check) ? '' : check.id, check.serviceId, check.target ?? check.hash],
  check => [check.id, check.serviceId, check.relativeTarget ?? check.hash],
  check => [hasGeneratedId(check) ? '' : check.id, check.serviceId, check.relativeTarget ?? check.hash],
  check => [check.id, check.serviceId, check.type],
  check => [check.id, check.hash],
]

/** Finds the previous version of each check that has one. No previous check is used twice. Pure. */
export function matchChecks<Previous extends IdentifiedCheck, Next extends IdentifiedCheck>(
  previous: readonly Previous[],
  next: readonly Next[],
): ReadonlyMap<Next, Previous> {
  const matches = new Map<Next, Previous>()
  let unused = previous
  for (const fieldsOf of criteria) {
    if (unused.length === 0 || matches.size === next.length) break
    const keyOf = (check: IdentifiedCheck): string => JSON.stringify(fieldsOf(check))
    const candidates = grouped(unused, keyOf)
    for (const check of next) {
      const match = matches.has(check) ? undefined : candidates.get(keyOf(check))?.shift()
      if (match !== undefined) matches.set(check, match)
    }
    unused = [...candidates.values()].flat()
  }
  return matches
}
