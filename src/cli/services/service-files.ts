import path from 'node:path'
import { MusterError } from '../../lib/errors.js'
import { diagnosticLine, loadWithoutMemory, type ServiceDefinition } from '../../config/index.js'
import type { ParsedFlags } from '../../lib/process/flags.js'
import { expansionOf } from '../config/expansion.js'
import { withRootAdvice } from '../config/permission.js'
import type { Io } from '../output/io.js'
import { serviceFields } from '../../model/catalog/service-fields.js'

/**
 * Reads and validates the services in the files that the arguments name, as an agent would.
 * @throws MusterError CLI_FILES listing all errors, one per line
 */
export function servicesInFiles(flags: ParsedFlags, io: Io): Promise<readonly ServiceDefinition[]> {
  const paths = flags.positional
  const { declared, diagnostics } = loadWithoutMemory({
    paths: paths.map(file => path.resolve(io.cwd, file)),
    ...expansionOf(flags, io),
    // The agent decides whether scripts may run.
    flags: { values: new Map([['enable-local-script-checks', ['true']]]), positional: [] },
    hostname: 'localhost',
  })
  const errors = diagnostics.filter(({ severity }) => severity === 'error')
  if (errors.length > 0)
    return Promise.reject(new MusterError('CLI_FILES', errors.map(withRootAdvice).map(diagnosticLine).join('\n')))
  if (declared.services.size === 0) {
    return Promise.reject(
      new MusterError('CLI_FILES', `no service is declared in ${paths.join(', ')}`, {
        hint: 'the file must contain { service: { name: ... } } or { services: [...] }',
      }),
    )
  }
  return Promise.resolve([...declared.services.values()].map(({ definition }) => definition))
}

/** Returns the HTTP request body that registers the service. */
export function toApi(definition: ServiceDefinition): { readonly Name: string } & Readonly<Record<string, unknown>> {
  const { Service: _name, Kind: _kind, ...fields } = serviceFields.toApi(definition)
  const { tagChecks } = definition
  return {
    ...fields,
    Name: definition.name,
    Token: definition.token,
    ...(tagChecks !== undefined && {
      TagsFromChecks: Object.fromEntries(
        tagChecks.map(({ tag, check }) => [tag, { ...check.written, Name: check.name, Notes: check.notes }]),
      ),
    }),
    // Set the ID here because the agent would number the checks in a different order.
    Checks: definition.checks.map(check => {
      const { ID: _topLevelId, ...written } = check.written
      return { ...written, CheckID: check.id, Name: check.name, Status: check.status }
    }),
  }
}
