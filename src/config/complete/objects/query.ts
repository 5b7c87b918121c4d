import type { WrittenQuery } from '../../../generated/types.js'
import { MusterError } from '../../../lib/errors.js'
import { derivedUuid } from '../../../lib/text/uuid.js'
import { parseDuration } from '../../../lib/time/duration.js'
import { goDurationError } from '../../../lib/time/go-duration.js'
import { metaError } from '../../../model/catalog/meta-limits.js'
import { lengthError, maxIdBytes } from '../../../model/catalog/name-limits.js'
import type { QueryData, ServiceQuery } from '../../../model/queries/query.js'
import { compileTemplate } from '../../../model/queries/template.js'
import { quote } from '../../read/key-diagnostic.js'
import type { QueryDefinition } from '../../types.js'
import type { ProblemCollector } from '../problem.js'

/** Completes a prepared query and validates it as the API does. Its ID depends only on its name. */
export function completeQuery(written: WrittenQuery, problems: ProblemCollector): QueryDefinition {
  const { name, token = '', template, dns: { ttl = '' } = {} } = written
  const query: QueryData = {
    id: derivedUuid(`declared query ${name.toLowerCase()}`),
    name,
    session: '',
    token,
    ttl,
    template: {
      type: template?.type ?? '',
      regexp: template?.regexp ?? '',
      removeEmptyTags: template?.remove_empty_tags ?? false,
    },
    service: serviceQueryOf(written.service, problems.within(['service'])),
  }
  const tooLong = lengthError('the query name', name, maxIdBytes)
  if (tooLong !== undefined) problems.error(['name'], 'too-long', tooLong, 'shorten it')
  if (name === '' && template === undefined)
    problems.error(['name'], 'missing-name', 'only a template may have the empty name', 'name the query')
  if (ttl !== '' && (goDurationError(ttl) !== undefined || (parseDuration(ttl) ?? 0) < 0))
    problems.error(
      ['dns', 'ttl'],
      'bad-duration',
      `"ttl" must be a duration of at least 0, found ${quote(ttl)}`,
      'write e.g. "10s"',
    )
  if (template !== undefined) validateTemplate(query, problems)
  return { kind: 'query', name, query }
}

function serviceQueryOf(written: WrittenQuery['service'], problems: ProblemCollector): ServiceQuery {
  const { nearest_n: nearestN = 0, datacenters = null, targets = [] } = written.failover ?? {}
  if (targets.length > 0 && nearestN + (datacenters?.length ?? 0) > 0) {
    const message = '"targets" cannot be combined with "nearest_n" or "datacenters"'
    problems.error(['failover', 'targets'], 'bad-value', message, 'list the targets in "datacenters"')
  }
  for (const key of ['node_meta', 'service_meta'] as const) {
    const error = metaError(written[key] ?? {}, true)
    if (error !== undefined) problems.error([key], 'bad-meta', error.text)
  }
  return {
    service: written.service,
    failover:
      targets.length > 0
        ? { nearestN, datacenters: targets.map(({ datacenter }) => datacenter), asTargets: true }
        : { nearestN, datacenters },
    onlyPassing: written.only_passing ?? false,
    ignoreCheckIds: written.ignore_check_ids ?? null,
    near: written.near ?? '',
    tags: written.tags ?? null,
    nodeMeta: written.node_meta ?? null,
    serviceMeta: written.service_meta ?? null,
    connect: written.connect ?? false,
  }
}

function validateTemplate(query: QueryData, problems: ProblemCollector): void {
  try {
    compileTemplate(query).fill(query.name)
  } catch (error) {
    if (!(error instanceof MusterError)) throw error
    const path = error.code === 'QUERY_REGEXP' ? ['template', 'regexp'] : ['service']
    problems.error(path, 'bad-value', error.message, error.hint)
  }
}
