import type { CatalogCommand, CatalogReads, Plan, PlannedWrite } from '../catalog/index.js'
import { yieldIfDue } from '../lib/async/in-slices.js'
import type { Change } from './kind.js'

/** Maximum changes in one transaction: few enough to plan and to apply without a noticeable pause. */
const maxChanges = 2000
/** Maximum bytes in one transaction, well within what a managed etcd accepts. */
const maxBytes = 4 * 1024 * 1024

export interface PlannedChanges {
  /** The changes that write something, with as many in each transaction as fit. */
  readonly transactions: readonly (readonly Change[])[]
  readonly rejected: readonly { readonly change: Change; readonly error: unknown }[]
}

/** A command may throw, for example if it reads a file. */
function tryPlan({ command }: Change, state: CatalogReads): Plan<boolean> | { readonly rejection: unknown } {
  try {
    return command(state)
  } catch (error) {
    return { rejection: error }
  }
}

const keyOf = (write: PlannedWrite): string => (write.kind === 'delete-range' ? write.from : write.key)

/** Plans each change on its own, so that one that is rejected does not block the others. */
export async function planChanges(changes: readonly Change[], state: CatalogReads): Promise<PlannedChanges> {
  const transactions: Change[][] = []
  const rejected: PlannedChanges['rejected'][number][] = []
  let open = { changes: [] as Change[], keys: new Set<string>(), bytes: 0 }
  for (const change of changes) {
    await yieldIfDue()
    const plan = tryPlan(change, state)
    if ('rejection' in plan) rejected.push({ change, error: plan.rejection })
    if ('rejection' in plan || plan.then.length === 0) continue
    const keys = plan.then.map(keyOf)
    const bytes = plan.then.reduce(
      (sum, write) => sum + 2 * keyOf(write).length + (write.kind === 'put' ? write.value.length : 0),
      0,
    )
    // A transaction may write each key only once.
    if (open.changes.length === maxChanges || open.bytes + bytes > maxBytes || keys.some(key => open.keys.has(key)))
      open = { changes: [], keys: new Set(), bytes: 0 }
    if (open.changes.push(change) === 1) transactions.push(open.changes)
    for (const key of keys) open.keys.add(key)
    open.bytes += bytes
  }
  return { transactions, rejected }
}

/** Applies changes atomically, except those that are rejected by now. Returns those that changed an object. */
export const together =
  (changes: readonly Change[]): CatalogCommand<readonly Change[]> =>
  state => {
    const plans = changes.flatMap(change => {
      const plan = tryPlan(change, state)
      return 'rejection' in plan ? [] : { change, plan }
    })
    return {
      when: plans.flatMap(({ plan }) => plan.when),
      then: plans.flatMap(({ plan }) => plan.then),
      result: plans.flatMap(({ change, plan }) => (plan.result ? change : [])),
    }
  }
