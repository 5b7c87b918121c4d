import { kindNamed, type KindName } from '../../checks/schema/index.js'
import type { WrittenCheck, WrittenService } from '../../generated/types.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import type { CheckDefinition, ServiceDefinition, TagCheck } from '../types.js'
import { buildCheck } from './build-check.js'
import { serviceId } from './build-service.js'
import type { DefinitionLimits, ProblemCollector } from './problem.js'

/** Maximum entries in a service's `tags_from_checks`. */
const maxTagChecks = 32

/** Keys that only make sense for a check that is in the catalog and decides the health of a service. */
const healthKeys = ['id', 'service_id', 'token', 'deregister_critical_service_after'] as const

/** Validates one check, reporting to `problems`, and returns its kind if it has one. */
type CheckValidator = (check: WrittenCheck, problems: ProblemCollector) => KindName | undefined

/** Validates and builds a service's `tags_from_checks`. */
export function buildTagChecks(
  written: WrittenService,
  validateCheck: CheckValidator,
  limits: DefinitionLimits,
  serviceProblems: ProblemCollector,
): readonly TagCheck[] {
  const entries = Object.entries(written.tags_from_checks ?? {})
  if (entries.length === 0) return []
  const problems = serviceProblems.within(['tags_from_checks'])
  if (entries.length > maxTagChecks) {
    problems.error([], 'too-many', `tags_from_checks has ${entries.length} tags, at most ${maxTagChecks} are allowed`)
    return []
  }
  if (written.enable_tag_override === true)
    problems.error(
      [],
      'conflict',
      'tags_from_checks and enable_tag_override both decide the tags',
      'remove one of them',
    )
  const service = serviceId(written)
  return entries.flatMap(([tag, check]): TagCheck[] => {
    const tagProblems = problems.within([tag])
    const kind = validateCheck(check, tagProblems)
    validateTag(tag, written.tags ?? [], tagProblems)
    if (kind === undefined) return []
    validateUse(check, kind, tagProblems)
    const identity = { id: `service:${service}:tag:${tag}`, name: check.name ?? tag, serviceId: service, token: '' }
    const usual = buildCheck(check, kind, { ...identity, isTopLevel: false }, limits)
    const built = check.timeout === undefined ? withinInterval(usual) : usual
    if (!problems.hasErrors) validateTimeout(tag, built, tagProblems)
    return [{ tag, check: built }]
  })
}

function validateTag(tag: string, fixed: readonly string[], problems: ProblemCollector): void {
  if (tag === '')
    problems.error([], 'missing-name', 'tags_from_checks has an empty tag', 'name the tag, such as "primary"')
  else if (fixed.some(other => other.toLowerCase() === tag.toLowerCase()))
    problems.error([], 'conflict', `the tag "${tag}" is also in tags, so it is always present`, 'remove it from tags')
}

function validateUse(check: WrittenCheck, kind: KindName, problems: ProblemCollector): void {
  if (!kindNamed(kind).polled)
    problems.error([], 'bad-value', `a tag cannot follow a check of type ${kind}`, 'use a check that has an interval')
  if (!['', 'critical'].includes(check.status ?? ''))
    problems.error(['status'], 'bad-status', 'a tag is absent until its check has passed', 'remove status')
  if (check.advisory === true)
    problems.error(
      ['advisory'],
      'bad-value',
      'the check of a tag cannot be advisory: it decides about its tag',
      'remove advisory',
    )
  for (const key of healthKeys)
    if ((check[key] ?? '') !== '')
      problems.error([key], 'bad-value', `the check of a tag has no ${key}`, `remove ${key}`)
}

function withinInterval(check: CheckDefinition): CheckDefinition {
  const { kind } = check
  return 'interval' in kind ? { ...check, kind: { ...kind, timeout: Math.min(kind.timeout, kind.interval) } } : check
}

/** A primary that hangs keeps its tag until the check times out, while its successor gains it within an interval. */
function validateTimeout(tag: string, { kind }: CheckDefinition, problems: ProblemCollector): void {
  if (!('interval' in kind) || kind.timeout <= kind.interval) return
  const [timeout, interval] = [kind.timeout, kind.interval].map(ms => formatDuration(milliseconds(ms)))
  problems.warning(
    ['timeout'],
    'slow-tag',
    `a service that hangs keeps the tag "${tag}" until the timeout of ${timeout}, although the interval is ${interval}`,
    `set "timeout" to "${interval}" or less`,
  )
}

/** Returns every tag that a service can have. */
export const possibleTags = ({ tags = [], tags_from_checks: checks }: Partial<WrittenService>): readonly string[] =>
  checks === undefined ? tags : [...tags, ...Object.keys(checks)]

/** Returns all checks that a service runs, including those of its tags. */
export const allChecks = ({ checks, tagChecks }: ServiceDefinition): readonly CheckDefinition[] =>
  tagChecks === undefined ? checks : [...checks, ...tagChecks.map(({ check }) => check)]
