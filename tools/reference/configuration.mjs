// Generates the configuration reference from schemas/ and the examples of the check kinds.
import { blocks, code, fenced, listed, table, toHeading } from './markdown.mjs'

const durations = 'Write durations as `300ms`, `5s`, `2m` or `1h30m`; days are not supported.'

const agentIntroduction = `# Configuration keys

This page lists all agent settings by topic. A configuration file is JSON, JSON5 or HCL and can contain any of these keys. [Configure an agent](../config-files.md) explains
how files are merged. ${durations}

A *live* setting takes effect as soon as its file changes, like services, checks and watches. For a *restart* setting, the agent reports the change and uses the
previous value until you restart it. Aliases, and Consul keys that have no effect in muster, are listed under [differences from Consul](consul.md).

Paths, prefixes and addresses are used as written. A URL, a \`~\` or a wildcard in the wrong place gets a [warning or an error](suspicious-values.md).`

const declarationsIntroduction = `# Services, checks and watches

In addition to [agent settings](configuration.md), configuration files define the node's services and checks, and watches that run a handler when data
changes. Changes to a file take effect immediately. ${durations} The HTTP API uses the same keys in CamelCase, such as \`EnableTagOverride\`.`

/** The names that the manual uses for keys that the schema defines under their name in Consul 1.10. */
const currentNames = {
  'acl.tokens.master': 'acl.tokens.initial_management',
  'acl.tokens.agent_master': 'acl.tokens.agent_recovery',
}

export const documentedName = key => currentNames[key] ?? key

/** Returns the page of agent settings. @throws Error unless each key is in exactly one section */
export function configurationPage(schema) {
  const parts = Object.entries(schema['x-parts'])
  validateParts(schema, parts)
  return blocks(
    agentIntroduction,
    parts.map(([title, keys]) =>
      blocks(
        `## ${title}`,
        keyTable(Object.fromEntries(keys.map(key => [key, schema.properties[key]])), { live: true }),
      ),
    ),
  )
}

function validateParts({ properties }, parts) {
  const assigned = parts.flatMap(([, keys]) => keys)
  const known = Object.keys(properties).filter(key => hasEffect(properties[key]))
  const errors = [
    ...known.filter(key => !assigned.includes(key)).map(key => `${key} is not in any section`),
    ...assigned.filter(key => !known.includes(key)).map(key => `${key} is unknown or has no effect`),
    ...assigned.filter((key, at) => assigned.indexOf(key) !== at).map(key => `${key} is listed twice`),
  ]
  if (errors.length > 0)
    throw new Error(`"x-parts" of schemas/agent.schema.json must assign each key to one section: ${errors.join('; ')}`)
}

/** Returns the page of services, checks and watches. `entryKeys` apply to all checks, `runKeys` to several kinds. */
export function declarationsPage({ schemas, checkKinds, entryKeys, runKeys }) {
  const { properties } = schemas.check
  const tableOf = keys => keyTable(Object.fromEntries(Object.keys(keys).map(key => [key, properties[key]])))
  return blocks(
    declarationsIntroduction,
    '## A service',
    schemas.service.examples.map(example => fenced('json5', json5({ service: example }))),
    keyTable(schemas.service.properties),
    '## A check',
    'A check defined in the `check` or `checks` key of a service belongs to that service. A check at the top level of a file belongs to the node, unless it sets `service_id`.',
    `One of these keys determines the kind of check: ${checkKinds.flatMap(({ name, targets }) => targets.map(key => toHeading(code(key), headingOf(name)))).join(', ')}.`,
    'All checks support these keys:',
    tableOf(entryKeys),
    'Checks that the agent runs also support these keys:',
    tableOf(runKeys),
    checkKinds.map(({ name, example, keys, startsProgram }) =>
      blocks(
        `### ${headingOf(name)}`,
        fenced('json5', json5({ check: { name: `${headingOf(name)} example`, ...example } })),
        startsProgram && 'Requires `enable_local_script_checks`.',
        tableOf(keys),
      ),
    ),
    '## A watch',
    schemas.watch.examples.map(example => fenced('json5', json5({ watches: [example] }))),
    keyTable(schemas.watch.properties),
    '## A template',
    'See [Render configuration files](../templates.md). Relative paths start at the working directory.',
    schemas.template.examples.map(example => fenced('json5', json5({ templates: [example] }))),
    keyTable(schemas.template.properties),
    '## A key',
    'See [Keys, queries and nodes in files](../declared-data.md). Relative paths start at the directory of the configuration file.',
    fenced('json5', json5({ kv: schemas.key.examples })),
    keyTable(schemas.key.properties),
    '## A prepared query',
    fenced('json5', json5({ prepared_queries: schemas.query.examples })),
    keyTable(schemas.query.properties),
    '## An external node',
    fenced('json5', json5({ nodes: schemas.node.examples })),
    keyTable(schemas.node.properties),
  )
}

/** Markdown renderers generate different anchors for headings with underscores. */
const headingOf = name => name.replaceAll('_', ' ')

const hasEffect = key => key['x-effect'] !== 'none' && key['x-alias-of'] === undefined

/** Returns a table of keys, including nested ones. `live` adds a column for whether a reload applies the key. */
const keyTable = (properties, { live = false } = {}) =>
  table(
    ['key', 'value', 'default', live ? 'applies' : '', 'description'],
    keyRows(properties, '', live ? properties : {}),
  )

/** @param topLevel the keys that a nested key may refer to instead of repeating their rows */
const keyRows = (properties, prefix, topLevel) =>
  Object.entries(properties)
    .filter(([, key]) => hasEffect(key))
    .flatMap(([name, key]) => {
      const full = `${prefix}${name}`
      const inner = key.items?.properties ?? key.additionalProperties?.properties
      const isLikeDefaults = properties.defaults !== undefined && name !== 'defaults'
      const inherited = keysAlsoIn(key, isLikeDefaults ? properties.defaults.properties : topLevel)
      const model = isLikeDefaults ? `keys of ${code(`${prefix}defaults`)}` : 'top-level keys, with the same meaning'
      const below = Object.entries(key.properties ?? inner ?? {}).filter(([child]) => !inherited.includes(child))
      const separator = key.properties ? '.' : key.items ? '[].' : '.NAME.'
      const deprecated = key['x-deprecated'] === undefined ? '' : ` Deprecated: ${key['x-deprecated']}.`
      const alsoAccepts = inherited.length === 0 ? '' : ` It accepts these ${model}: ${listed(inherited.map(code))}.`
      const row = [
        code(documentedName(full)),
        valueOf(key),
        key.default === undefined || isEmpty(key.default) ? '' : code(JSON.stringify(key.default)),
        key['x-reload'] ?? '',
        `${key.description ?? ''}${deprecated}${exampleOf(key)}${alsoAccepts}`,
      ]
      return [row, ...keyRows(Object.fromEntries(below), `${full}${separator}`, topLevel)]
    })

/** Returns the names of an object's keys whose rows, apart from examples, would be the same as in `others`. */
function keysAlsoIn({ properties = {} }, others) {
  const rowsOf = (keys, name) => JSON.stringify(keyRows({ [name]: { ...keys[name], examples: undefined } }, '', {}))
  return Object.keys(properties).filter(
    name => hasEffect(properties[name]) && name in others && rowsOf(properties, name) === rowsOf(others, name),
  )
}

const isEmpty = value => value === '' || (typeof value === 'object' && Object.keys(value).length === 0)

const exampleOf = ({ examples }) => (examples === undefined ? '' : ` Example: ${code(inlineJson5(examples[0]))}`)

const references = {
  '#/$defs/duration': 'duration',
  'service.schema.json': `[service](declarations.md#a-service)`,
  'check.schema.json': `[check](declarations.md#a-check)`,
  'watch.schema.json': `[watch](declarations.md#a-watch)`,
  'template.schema.json': `[template](declarations.md#a-template)`,
  'key.schema.json': `[key](declarations.md#a-key)`,
  'node.schema.json': `[external node](declarations.md#an-external-node)`,
  'query.schema.json': `[query definition](declarations.md#a-prepared-query)`,
}

/** Describes the values that a key accepts. */
function valueOf(key) {
  if (key.$ref !== undefined) return references[key.$ref] ?? key.$ref
  const values = key.enum ?? key['x-values']
  if (values !== undefined)
    return values
      .filter(value => value !== '')
      .map(code)
      .join(', ')
  const types = [key.type].flat().map(type => {
    if (type === 'array') return `list of ${plural(valueOf(key.items ?? {}))}`
    if (type === 'object')
      return typeof key.additionalProperties === 'object' ? `${valueOf(key.additionalProperties)} by name` : 'object'
    return type === 'string' ? 'string' : type === 'integer' ? 'number' : type
  })
  return types.join(' or ')
}

const plural = text => text.replace(/(ch|)(?=\]|$)/, (_, end) => (end === '' ? 's' : `${end}es`))

const key = name => (/^[\w$]+$/.test(name) ? name : JSON.stringify(name))

/** Formats a value as JSON5 on one line. */
function inlineJson5(value) {
  if (Array.isArray(value)) return `[${value.map(inlineJson5).join(', ')}]`
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  return `{ ${Object.entries(value)
    .map(([name, one]) => `${key(name)}: ${inlineJson5(one)}`)
    .join(', ')} }`
}

/** Formats a value as JSON5, keeping short values on one line. */
function json5(value, indent = '') {
  const inline = inlineJson5(value)
  if (value === null || typeof value !== 'object' || (indent !== '' && indent.length + inline.length <= 90))
    return inline
  const deeper = `${indent}  `
  const lines = Array.isArray(value)
    ? value.map(one => json5(one, deeper))
    : Object.entries(value).map(([name, one]) => `${key(name)}: ${json5(one, deeper)}`)
  const [open, close] = Array.isArray(value) ? '[]' : '{}'
  return `${open}\n${lines.map(line => `${deeper}${line},\n`).join('')}${indent}${close}`
}
