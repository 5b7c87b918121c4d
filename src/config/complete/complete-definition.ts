import { isNonEmpty } from '../../lib/data/non-empty.js'
import { lengthError, maxIdBytes } from '../../model/catalog/name-limits.js'
import type { WrittenCheck, WrittenService } from '../../generated/types.js'
import type { CheckDefinition, ServiceDefinition } from '../types.js'
import { buildCheck, serviceCheckIdentity, type CheckIdentity } from './build-check.js'
import { buildService, serviceId } from './build-service.js'
import { validateCheck } from './check-problems.js'
import { ProblemCollector, type DefinitionLimits, type DeclarationProblem } from './problem.js'
import { validateService } from './service-problems.js'
import { buildTagChecks } from './tag-checks.js'

/** `definition` is undefined if any problem is an error. */
export interface Completed<Definition> {
  readonly definition: Definition | undefined
  readonly problems: readonly DeclarationProblem[]
}

const noChecks: readonly never[] = Object.freeze([])

/**
 * Builds the definition of a service from a config file: fills in IDs, names and defaults, and validates everything in
 * one pass. Checks are numbered by position, with `checks` first. The input must already be schema-validated, with
 * canonical keys.
 */
export function completeService(written: WrittenService, limits: DefinitionLimits): Completed<ServiceDefinition> {
  const problems = new ProblemCollector()
  validateService(written, problems)
  const { checks: list = noChecks, check: single } = written
  const count = list.length + (single === undefined ? 0 : 1)
  const service = { id: serviceId(written), name: written.name, token: written.token ?? '' }
  // Any valid host will do to validate a relative target.
  const address = { host: 'localhost', port: portOf(written) }
  const firstById = count > 1 ? new Map<string, string>() : undefined
  const checks: CheckDefinition[] = []
  for (let position = 0; position < count; position++) {
    const check = list[position] ?? single
    if (check === undefined) continue
    const path = position < list.length ? ['checks', position] : ['check']
    const checkProblems = problems.within(path)
    const identity = serviceCheckIdentity(check, position, count, service)
    if (isNonEmpty(check.service_id) && check.service_id !== service.id) {
      checkProblems.warning(
        ['service_id'],
        'no-effect',
        `service_id has no effect: a check inside the service "${service.id}" belongs to it`,
      )
    }
    validateId(identity.id, checkProblems)
    if (firstById !== undefined) checkDuplicateId(identity, path, firstById, checkProblems)
    const kind = validateCheck(check, checkProblems, address)
    if (kind !== undefined) checks.push(buildCheck(check, kind, identity, limits))
  }
  const tagChecks = buildTagChecks(written, (check, found) => validateCheck(check, found, address), limits, problems)
  // Copy the list to free the capacity that V8 reserves for growing arrays.
  const definition = problems.hasErrors ? undefined : buildService(written, checks.slice(), tagChecks)
  return { definition, problems: problems.list }
}

const portOf = ({ port = 0, ports }: WrittenService): number => ports?.find(one => one.default === true)?.port ?? port

/** Builds the definition of a top-level check. */
export function completeCheck(written: WrittenCheck, limits: DefinitionLimits): Completed<CheckDefinition> {
  const problems = new ProblemCollector()
  const id = isNonEmpty(written.id) ? written.id : (written.name ?? '')
  if (id === '') problems.error([], 'missing-name', 'the check has no name', 'give it a "name"')
  const identity = {
    id,
    name: isNonEmpty(written.name) ? written.name : id,
    serviceId: written.service_id ?? '',
    token: written.token ?? '',
    isTopLevel: true,
  }
  validateId(id, problems)
  const kind = validateCheck(written, problems)
  if (identity.serviceId === '' && isNonEmpty(written.deregister_critical_service_after)) {
    problems.warning(
      ['deregister_critical_service_after'],
      'no-effect',
      'deregister_critical_service_after has no effect on a check of the node',
      'write service_id for the service that it belongs to',
    )
  }
  return {
    definition: problems.hasErrors || kind === undefined ? undefined : buildCheck(written, kind, identity, limits),
    problems: problems.list,
  }
}

function validateId(id: string, problems: ProblemCollector): void {
  const error = lengthError('the check id', id, maxIdBytes)
  if (error !== undefined) problems.error(['id'], 'too-long', error, 'give it a shorter id')
}

function checkDuplicateId(
  { id }: CheckIdentity,
  path: readonly (string | number)[],
  firstById: Map<string, string>,
  problems: ProblemCollector,
): void {
  const location = path.length === 1 ? 'check' : `checks[${path[1] ?? 0}]`
  const first = firstById.get(id)
  if (first === undefined) firstById.set(id, location)
  else
    problems.error(
      ['id'],
      'duplicate-id',
      `the check id "${id}" appears twice in this service: at ${first} and at ${location}`,
      'give one of them another id',
    )
}
