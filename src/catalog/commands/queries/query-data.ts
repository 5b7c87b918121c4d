import { parseDuration } from '../../../lib/time/duration.js'
import { MusterError } from '../../../lib/errors.js'
import { goDurationError } from '../../../lib/time/go-duration.js'
import { metaError } from '../../model/meta-limits.js'
import { assertId } from '../../keys.js'
import { compileTemplate } from '../../queries/template.js'
import { isTemplate, type QueryData, type ServiceQuery } from '../../queries/types.js'

const hiddenToken = '<hidden>'

/** Creates a prepared query error. Consul returns status 500 for all of these. */
export const invalidQuery = (message: string): MusterError => new MusterError('QUERY_INVALID', message)

/**
 * Validates a query without consulting the catalog.
 * @throws MusterError QUERY_INVALID or CATALOG_NAME_TOO_LONG, with Consul's message
 */
export function assertQuery(data: QueryData): void {
  const { name, session, token, template, service, ttl } = data
  if (name === '' && session === '' && !isTemplate(data)) throw invalid('Must be bound to a session')
  if (token === hiddenToken)
    throw invalid(`Bad Token '${token}', it looks like a query definition with a redacted token was submitted`)
  assertService(service)
  assertTtl(ttl)
  assertId('query name', name)
  if (isTemplate(data)) assertTemplate(data)
  else if (template.regexp !== '') throw invalidQuery('a Regexp needs Template.Type name_prefix_match')
}

function assertService({ service, failover, nodeMeta, serviceMeta }: ServiceQuery): void {
  if (service === '') throw invalid('Must provide a Service name to query')
  if (failover.nearestN < 0) throw invalid(`Bad NearestN '${failover.nearestN}', must be >= 0`)
  for (const [what, meta] of [
    ['NodeMeta', nodeMeta],
    ['ServiceMeta', serviceMeta],
  ] as const) {
    const fault = meta === null ? undefined : metaError(meta, true)
    if (fault !== undefined) throw invalid(`Invalid ${what} filters: ${fault.text}`)
  }
}

function assertTtl(ttl: string): void {
  if (ttl === '') return
  const fault = goDurationError(ttl)
  if (fault !== undefined) throw invalid(`Bad DNS TTL '${ttl}': ${fault}`)
  const length = parseDuration(ttl) ?? 0
  if (length < 0) throw invalid(`DNS TTL '${Math.round(length * 1e6)}', must be >=0`)
}

/** Validates a template by rendering it for the shortest name that it matches. */
function assertTemplate(data: QueryData): void {
  try {
    compileTemplate(data).fill(data.name)
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    throw new MusterError(error.code, `raft apply failed: failed compiling template: ${error.message}`, {
      status: error.status,
      ...(error.hint !== undefined && { hint: error.hint }),
    })
  }
}

const invalid = (message: string): MusterError => invalidQuery(`Invalid prepared query: ${message}`)
