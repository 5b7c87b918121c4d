import { startsProgram } from '../../../checks/schema/index.js'
import type { CheckDefinition, Settings } from '../../../config/index.js'
import { MusterError } from '../../../lib/errors.js'

/** @throws MusterError AGENT_SCRIPTS_DISABLED if the check starts a program, and the API may not register that */
export function assertScriptAllowed({ kind, id }: CheckDefinition, { enableScriptChecks }: Settings): void {
  if (!startsProgram(kind.type) || enableScriptChecks) return
  throw new MusterError(
    'AGENT_SCRIPTS_DISABLED',
    "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
    { hint: `or declare the check "${id}" in a file, which enable_local_script_checks allows` },
  )
}
