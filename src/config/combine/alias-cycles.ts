import { aliasCycles, formatCycle } from '../../model/catalog/alias-cycles.js'
import { addTo } from '../../lib/data/grouped.js'
import type { CheckDefinition, DeclaredEntries, Diagnostic, Origin } from '../types.js'

/** Returns the local service that an alias check mirrors, or undefined for any other check. */
export const aliasTarget = ({ kind }: CheckDefinition): string | undefined =>
  kind.type === 'alias' && kind.node === '' && kind.service !== '' ? kind.service : undefined

/** Returns a warning for each cycle of alias checks in the config files, positioned at its first service. */
export function aliasCycleWarnings({ services, checks }: DeclaredEntries): readonly Diagnostic[] {
  const targets = new Map<string, string[]>()
  const addEdge = (check: CheckDefinition): void => {
    const target = aliasTarget(check)
    if (target === undefined || check.serviceId === '') return
    addTo(targets, check.serviceId, target)
  }
  for (const { definition } of services.values()) for (const check of definition.checks) addEdge(check)
  for (const { definition } of checks.values()) addEdge(definition)
  if (targets.size === 0) return []
  // The order of the services depends on when their files were added, and the warning must not.
  const sorted = new Map([...targets].sort(([a], [b]) => (a < b ? -1 : 1)))
  return aliasCycles(sorted).map(cycle => cycleWarning(cycle, services.get(cycle[0] ?? '')?.origin))
}

const cycleWarning = (cycle: readonly string[], at: Origin | undefined): Diagnostic => ({
  severity: 'warning',
  code: 'alias-circle',
  ...(at === undefined ? {} : { at }),
  message: cycleMessage(cycle),
  hint: 'remove one of the aliases; once one of these services is critical or drained, they keep each other critical',
})

/** The message for a cycle, shared by config files and the API. */
export const cycleMessage = (cycle: readonly string[]): string => `the alias checks form a cycle: ${formatCycle(cycle)}`
