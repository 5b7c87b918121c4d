import type { Diagnostic, Validation } from '../../config/index.js'
import { unreadableByAgent } from './agent-user.js'

/**
 * Adds the files that the agent's user cannot read, and the errors in templates, to the diagnostics of a validation.
 * @param paths empty for standard input
 */
export async function allDiagnostics(
  validation: Validation,
  paths: readonly string[],
  user?: string,
): Promise<readonly Diagnostic[]> {
  const { diagnostics, templates } = validation
  const found = [...diagnostics, ...(paths.length === 0 ? [] : unreadableByAgent({ ...validation, paths }, user))]
  if (templates.length === 0) return found
  const { templateDiagnostics } = await import('../../consumers/template/index.js')
  return [...found, ...templates.flatMap(templateDiagnostics)]
}
