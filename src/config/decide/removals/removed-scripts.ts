import { startsProgram } from '../../../checks/schema/index.js'
import { allChecks } from '../../complete/index.js'
import type { DeclaredCheck, DeclaredObject, DeclaredService } from '../../types.js'
import { serviceIdOf, type Entry } from './declared-entries.js'
import { isRunning, type Removal } from './entry-state.js'

/**
 * Makes the applied removals of scripts final, for settings that disable scripts. An invalid file could otherwise bring
 * such a script back. The removal of its service is final too, so that the service does not return without its check.
 */
export function withoutRemovedScripts(removals: readonly Removal[]): readonly Removal[] {
  const scripts = new Set(removals.filter(removal => !isRunning(removal) && hasScript(removal)))
  const services = new Set([...scripts].map(serviceIdOf))
  const hasLostScript = ({ list, id }: Entry): boolean => list === 'services' && services.has(id)
  return removals.filter(removal => isRunning(removal) || !(scripts.has(removal) || hasLostScript(removal)))
}

function hasScript({ list, declared }: Entry): boolean {
  if (list === 'checks') return startsProgram((declared as DeclaredCheck).definition.kind.type)
  if (list === 'services')
    return allChecks((declared as DeclaredService).definition).some(({ kind }) => startsProgram(kind.type))
  if (list !== 'objects') return false
  const { definition } = declared as DeclaredObject
  return definition.kind === 'node' && definition.scriptPaths.length > 0
}
