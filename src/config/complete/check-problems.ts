import {
  atService,
  checkKinds,
  validateDuration,
  kindNamed,
  validateExpectations,
  kindsOf,
  locateTargets,
  minInterval,
  relativeKeyOf,
  type KindName,
} from '../../checks/schema/index.js'
import { formatDuration, milliseconds } from '../../lib/time/duration.js'
import { isNonEmpty } from '../../lib/data/non-empty.js'
import { urlHint } from '../../lib/http/url-hint.js'
import type { HostPort } from '../../lib/net/host-port.js'
import { isCheckStatus } from '../../model/catalog/health.js'
import type { WrittenCheck } from '../../generated/types.js'
import { minDeregister } from './build-check.js'
import type { ProblemCollector } from './problem.js'

/** Names a check kind in messages by its config keys. */
const kindLabel = (kind: KindName): string => kindNamed(kind).targets.join(' or ')

/**
 * Validates a check in a config file and returns its kind if it has exactly one. Missing or contradictory settings are
 * errors. Consul instead starts with a check that can never run and only logs it.
 * @param service where a relative target leads; undefined for a check that is not written inside a service
 */
export function validateCheck(
  written: WrittenCheck,
  problems: ProblemCollector,
  service?: HostPort,
): KindName | undefined {
  const kinds = kindsOf(written)
  const kind = kinds[0]
  if (kind === undefined) reportMissingKind(written, problems)
  else if (kinds.length > 1) {
    const found = kinds.map(kindLabel).join(' and ')
    problems.error(
      [],
      'two-kinds',
      `a check can have only one type, but this check has ${found}`,
      written.http !== undefined && written.tls === true
        ? 'for HTTPS, remove "tls" and write a URL such as "https:///health"'
        : 'make it several checks, one for each',
    )
  } else {
    validateTimes(written, kind, problems)
    validateTarget(written, kind, problems, service)
  }
  validateCommonFields(written, problems)
  validateExpectations(written, problems)
  return kinds.length === 1 ? kind : undefined
}

function validateTarget(written: WrittenCheck, kind: KindName, problems: ProblemCollector, service?: HostPort): void {
  const key = relativeKeyOf(written)
  const { http = '' } = written
  if (key === undefined) {
    if (service !== undefined && /^[a-z][\w-]*(?:\/[\w/.-]*)?$/i.test(http) && !/^localhost\b/.test(http))
      problems.error(['http'], 'bad-url', `"${http}" is not an http or https URL`, `write "/${http}"`)
    else kindNamed(kind).validate?.(written, problems)
    return
  }
  const subject = `${key}: ${JSON.stringify(written[key])}`
  const whole = key === 'http' ? 'a whole URL' : 'the host and the port'
  if (service === undefined) {
    const message = `${subject} means the address of a service, but the check is not written inside a service`
    const hint = key === 'http' ? urlHint(http) : `write ${whole}, or move the check into its service`
    problems.error([key], 'relative-target', message, hint)
  } else if (service.port === 0 && !String(written[key]).startsWith(':')) {
    const message = `${subject} means the port of the service, but the service has no port`
    problems.error([key], 'missing-port', message, `give the service a "port", or write ${whole}`)
  } else if (/^https?:\/\/\/:\d/.test(http) || Number(/^:(\d+)/.exec(http)?.[1] ?? 0) > 65_535) {
    const hint = 'write ":PORT/PATH" with a port up to 65535, or a whole URL for HTTPS on another port'
    problems.error([key], 'bad-url', `${subject} has no valid port`, hint)
  } else kindNamed(kind).validate?.(locateTargets(written, atService(service)), problems)
}

function reportMissingKind(written: WrittenCheck, problems: ProblemCollector): void {
  if (checkKinds.some(kind => kind.validateIncomplete?.(written, problems) === true)) return
  const keys = checkKinds.filter(kind => kind.polled && kind.variantOf === undefined).flatMap(kind => kind.targets)
  problems.error(
    [],
    'missing-kind',
    'the check does not say what to test',
    isNonEmpty(written.interval)
      ? `set one of ${keys.join(', ')}`
      : `set "ttl" to "30s" if the application reports its own status, or set one of ${keys.join(', ')} with an interval`,
  )
}

function validateTimes(written: WrittenCheck, kind: KindName, problems: ProblemCollector): void {
  const interval = validateDuration(written, 'interval', problems)
  const timeout = validateDuration(written, 'timeout', problems)
  if (timeout !== undefined && timeout < 0)
    problems.error(['timeout'], 'bad-duration', `timeout is ${written.timeout ?? ''}, it cannot be negative`)
  if (!kindNamed(kind).polled) return
  if (!isNonEmpty(written.interval)) {
    problems.error([], 'missing-interval', `the ${kindLabel(kind)} check has no interval`, 'set "interval" to "10s"')
  } else if (interval !== undefined && interval <= 0) {
    problems.error(
      ['interval'],
      'bad-duration',
      `interval is ${written.interval}, it must be above 0`,
      'set "interval" to "10s"',
    )
  } else if (interval !== undefined && interval < minInterval) {
    problems.warning(['interval'], 'raised', `interval ${written.interval} is raised to 1s`, 'set "interval" to "1s"')
  }
}

function validateCommonFields(written: WrittenCheck, problems: ProblemCollector): void {
  const {
    status,
    output_max_size: size = 0,
    failures_before_warning: warning = 0,
    failures_before_critical: critical = 0,
  } = written
  if (isNonEmpty(status) && !isCheckStatus(status)) {
    problems.error(['status'], 'bad-status', `status is "${String(status)}"; passing, warning and critical are allowed`)
  }
  if (size < 0) problems.error(['output_max_size'], 'out-of-range', `output_max_size is ${size}, it cannot be negative`)
  for (const key of ['success_before_passing', 'failures_before_warning', 'failures_before_critical'] as const) {
    if ((written[key] ?? 0) < 0)
      problems.error([key], 'out-of-range', `${key} is ${written[key] ?? 0}, it cannot be negative`)
  }
  if (warning > critical) {
    problems.error(
      ['failures_before_warning'],
      'out-of-range',
      `failures_before_warning is ${warning}, above failures_before_critical, which is ${critical}`,
      `set "failures_before_critical" to ${warning} or more`,
    )
  }
  validateDeregistration(written, problems)
}

function validateDeregistration(written: WrittenCheck, problems: ProblemCollector): void {
  const after = validateDuration(written, 'deregister_critical_service_after', problems)
  if (after === undefined) return
  const text = formatDuration(milliseconds(after))
  if (after < 0)
    problems.error(
      ['deregister_critical_service_after'],
      'bad-duration',
      `deregister_critical_service_after is ${text}, it cannot be negative`,
    )
  else if (after > 0 && written.advisory === true)
    problems.warning(
      ['deregister_critical_service_after'],
      'no-effect',
      'deregister_critical_service_after has no effect on an advisory check',
      'remove it',
    )
  else if (after > 0 && after < minDeregister) {
    problems.warning(
      ['deregister_critical_service_after'],
      'raised',
      `deregister_critical_service_after ${text} is raised to 1m`,
      'set "deregister_critical_service_after" to "1m"',
    )
  }
}
