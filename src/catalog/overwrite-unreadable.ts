import type { Condition, Revision } from '../store/index.js'
import { tableOf } from './keys.js'

/** The tables whose entries an agent or a program registers again, from a source of its own. */
const registeredTables: ReadonlySet<string> = new Set(['member', 'node', 'service', 'check'])

/**
 * Lets a registration replace an entry that cannot be decoded. Its plan saw no entry, and requires that there is none,
 * so it would conflict forever. In other tables that conflict protects data, such as a key or the holder of a lock.
 * @param unreadable the revision of each such entry, by its key
 */
export function overwritingUnreadable(
  conditions: readonly Condition[],
  unreadable: ReadonlyMap<string, Revision>,
): readonly Condition[] {
  if (unreadable.size === 0) return conditions
  return conditions.map(condition => {
    if (condition.test !== 'absent' || !registeredTables.has(tableOf(condition.key))) return condition
    const modified = unreadable.get(condition.key)
    return modified === undefined ? condition : { test: 'unmodified', key: condition.key, modified }
  })
}
