import { errorMessage, MusterError } from '../../lib/errors.js'
import { maxIdBytes } from '../catalog/name-limits.js'
import { compileRegex, type Regex } from '../../lib/text/regex.js'
import { parseInterpolation, type Interpolation, type InterpolationScope } from './interpolation.js'
import type { QueryData, ServiceQuery } from './query.js'

/** Transforms one string of a service query. `path` identifies it: `.Service`, `.Tags[0]`, `.NodeMeta[rack]`. */
type StringTransform = (text: string, path: string) => string

/** Transforms every string in a service query except map keys. Paths use Consul's field names. */
function mapStrings(query: ServiceQuery, transform: StringTransform): ServiceQuery {
  return {
    ...query,
    service: transform(query.service, '.Service'),
    failover: {
      ...query.failover,
      datacenters: mapList(query.failover.datacenters, '.Failover.Datacenters', transform),
    },
    ignoreCheckIds: mapList(query.ignoreCheckIds, '.IgnoreCheckIDs', transform),
    near: transform(query.near, '.Near'),
    tags: mapList(query.tags, '.Tags', transform),
    nodeMeta: mapValues(query.nodeMeta, '.NodeMeta', transform),
    serviceMeta: mapValues(query.serviceMeta, '.ServiceMeta', transform),
  }
}

const mapList = (list: readonly string[] | null, path: string, transform: StringTransform): readonly string[] | null =>
  list?.map((text, at) => transform(text, `${path}[${at}]`)) ?? null

function mapValues(
  map: Readonly<Record<string, string>> | null,
  path: string,
  transform: StringTransform,
): Readonly<Record<string, string>> | null {
  return map === null
    ? null
    : Object.fromEntries(Object.entries(map).map(([key, text]) => [key, transform(text, `${path}[${key}]`)]))
}

/** In characters. */
const maxRegexpLength = 4096
/** Maximum {@link Regex.cost} for the longest name, since a lookup blocks the event loop. */
const maxWork = 20_000
/** Maximum `${...}` placeholders per template. Each can expand to the length of the longest name. */
const maxPlaceholders = 500

type TemplateFields = Pick<QueryData, 'name' | 'template' | 'service'>

export interface CompiledTemplate {
  fill(name: string): ServiceQuery
}

/**
 * Parses and validates a template.
 * @throws MusterError with Consul's message: QUERY_REGEXP for an invalid regular expression, and QUERY_TEMPLATE for an
 * unknown type or an invalid `${...}`
 */
export function compileTemplate({ name: prefix, template, service }: TemplateFields): CompiledTemplate {
  if (template.type !== 'name_prefix_match')
    throw templateError(`Bad Template.Type '${template.type}'`, 'the only type is name_prefix_match')
  const texts = new Map<string, Interpolation>()
  mapStrings(service, (text, path) => {
    texts.set(path, interpolation(text, path))
    return text
  })
  const placeholderCount = [...texts.values()].reduce((sum, text) => sum + text.placeholderCount, 0)
  if (placeholderCount > maxPlaceholders)
    throw templateError(`${placeholderCount} \${...} are too many, ${maxPlaceholders} are allowed`)
  const regexp = template.regexp === '' ? undefined : expression(template.regexp)
  return {
    fill: name => {
      const scope = scopeOf(name, prefix, regexp)
      const filled = mapStrings(service, (text, path) => texts.get(path)?.fill(scope) ?? text)
      return template.removeEmptyTags ? { ...filled, tags: (filled.tags ?? []).filter(tag => tag !== '') } : filled
    },
  }
}

const compiled = new WeakMap<QueryData, CompiledTemplate>()

/** Renders a template for the requested name. The compiled template is cached. */
export function fillTemplate<Query extends QueryData>(query: Query, name: string): Query {
  let template = compiled.get(query)
  if (template === undefined) compiled.set(query, (template = compileTemplate(query)))
  return { ...query, service: template.fill(name) }
}

function scopeOf(name: string, prefix: string, regexp: Regex | undefined): InterpolationScope {
  const groups = regexp?.captures(name)
  const hasPrefix = name.toLowerCase().startsWith(prefix.toLowerCase())
  return {
    variables: {
      'name.full': name,
      'name.prefix': prefix,
      'name.suffix': hasPrefix ? name.slice(prefix.length) : name,
      // Network segments are not supported.
      'agent.segment': '',
    },
    match: group => groups?.[group] ?? '',
  }
}

function interpolation(text: string, path: string): Interpolation {
  try {
    return parseInterpolation(text)
  } catch (error) {
    throw templateError(
      `Bad format '${text}' in Service${path}: ${errorMessage(error)}`,
      '${...} may contain name.full, name.prefix, name.suffix, agent.segment or match(N)',
    )
  }
}

function expression(text: string): Regex {
  if (text.length > maxRegexpLength)
    throw regexpError(`Bad Regexp: it is ${text.length} characters long, ${maxRegexpLength} are allowed`)
  let regexp: Regex
  try {
    regexp = compileRegex(text)
  } catch (error) {
    throw regexpError(`Bad Regexp: ${errorMessage(error)}`)
  }
  if (regexp.cost(maxIdBytes) > maxWork)
    throw regexpError(
      'Bad Regexp: error parsing regexp: expression is too large',
      'the regular expression is too expensive; use fewer repetitions',
    )
  return regexp
}

const templateError = (message: string, hint?: string): MusterError =>
  new MusterError('QUERY_TEMPLATE', message, hint === undefined ? {} : { hint })

const regexpError = (message: string, hint?: string): MusterError =>
  new MusterError('QUERY_REGEXP', message, hint === undefined ? {} : { hint })
