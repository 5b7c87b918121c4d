import { isNonEmpty } from '../../lib/data/non-empty.js'
import { readHttpUrl } from '../../lib/http/http-url.js'
import { urlHint } from '../../lib/http/url-hint.js'
import { inapplicableKeys, watchTypes } from '../../model/consumers/watch-types.js'
import type { WrittenWatch } from '../../generated/types.js'
import { alternatives, quote, type KeyDiagnostic } from '../read/key-diagnostic.js'
import type { Path } from '../read/keys.js'

/** Validates a watch that passed the schema: missing or inapplicable parameters, and a missing or ambiguous handler. */
export function validateWatch(watch: WrittenWatch, path: Path): readonly KeyDiagnostic[] {
  const findings: KeyDiagnostic[] = []
  const add = (at: Path, pointsAt: 'key' | 'value', code: string, message: string, hint?: string): void => {
    findings.push({ path: at, pointsAt, severity: 'error', code, message, ...(hint === undefined ? {} : { hint }) })
  }
  const rules = watchTypes[watch.type]
  if (rules === undefined) {
    add(
      [...path, 'type'],
      'value',
      'unsupported-watch',
      `a watch of type ${quote(watch.type)} is for the service mesh, which muster does not have`,
      'remove this watch',
    )
    return findings
  }
  const written = watch as unknown as Readonly<Record<string, unknown>>
  for (const key of rules.required) {
    if (written[key] === undefined || written[key] === '')
      add(path, 'value', 'missing-key', `a watch of type ${quote(watch.type)} needs ${quote(key)}`)
  }
  for (const key of inapplicableKeys(watch.type, Object.keys(written))) {
    const allowed = [...rules.required, ...rules.optional]
    add(
      [...path, key],
      'key',
      'not-allowed',
      `${quote(key)} has no meaning in a watch of type ${quote(watch.type)}`,
      allowed.length === 0 ? 'remove it' : `allowed there: ${alternatives(allowed)}`,
    )
  }
  if (watch.type === 'checks' && (watch.service ?? '') !== '' && watch.state !== undefined) {
    add(
      [...path, 'state'],
      'key',
      'not-allowed',
      'a watch of checks takes "service" or "state", not both',
      'remove one of them',
    )
  }
  for (const finding of validateHandler(watch, path)) findings.push(finding)
  return findings
}

function validateHandler(watch: WrittenWatch, path: Path): readonly KeyDiagnostic[] {
  const problem = (at: Path, code: string, message: string, hint: string): readonly KeyDiagnostic[] => [
    { path: at, pointsAt: 'value', severity: 'error', code, message, hint },
  ]
  const hasArgs = watch.args !== undefined && watch.args.length > 0
  const hasHandler = isNonEmpty(watch.handler)
  if (watch.handler_type === 'http') {
    if (hasArgs || hasHandler)
      return problem(
        path,
        'bad-handler',
        'only one watch handler is allowed',
        'remove "args" and "handler", or "handler_type"',
      )
    if (watch.http_handler_config === undefined)
      return problem(
        path,
        'missing-key',
        'a watch with "handler_type": "http" needs "http_handler_config"',
        'name the URL in its "path"',
      )
    return readHttpUrl(watch.http_handler_config.path) !== undefined
      ? []
      : problem(
          [...path, 'http_handler_config', 'path'],
          'bad-value',
          `"path" must be an http or https URL, found ${quote(watch.http_handler_config.path)}`,
          urlHint(watch.http_handler_config.path),
        )
  }
  if (watch.http_handler_config !== undefined)
    return problem(
      path,
      'bad-handler',
      '"http_handler_config" needs "handler_type": "http"',
      hasArgs || hasHandler ? 'remove "http_handler_config" to run the command' : 'set "handler_type" to "http"',
    )
  if (hasArgs && hasHandler)
    return problem(
      path,
      'bad-handler',
      'only one watch handler is allowed: found "args" and "handler"',
      'remove "handler"',
    )
  return hasArgs || hasHandler
    ? []
    : problem(path, 'missing-key', 'a watch needs a handler', 'add "args": the program to run and its arguments')
}
