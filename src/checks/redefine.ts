import type { CheckDefinition } from './schema/index.js'

/**
 * Replaces a check's definition when only fields such as name or notes changed, keeping its schedule and last result.
 * Does nothing if the check is not running.
 */
export function redefine(
  checks: ReadonlyMap<string, { definition: CheckDefinition }>,
  definition: CheckDefinition,
): void {
  const check = checks.get(definition.id)
  if (check !== undefined) check.definition = definition
}
