// Builds muster.schema.json, the one schema for editors, from the schemas that the agent validates with.
// It uses only standard keywords, and accepts what the agent normalizes before it validates: null, a list of one, and
// a reference such as ${PORT}. It names no draft, since it is valid in draft 7 and all later ones, and a validator
// often knows only one. It adds the rules for checks that the agent has in code.

const annotationKeys = ['description', 'default', 'examples', 'deprecated']
const definition = name => ({ $ref: `#/$defs/${name}` })
const definitionName = reference => reference.replace(/^#\/\$defs\/|\.schema\.json$/g, '')
const mapValues = (object, change) =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, change(value, key)]))
const pick = (object, keys) => Object.fromEntries(Object.entries(object).filter(([key]) => keys.includes(key)))

/**
 * Rejects a value. Editors then show 'Value must be "<expected>"', whereas they would show a failed pattern as a regular
 * expression. JSON Schema has no keyword for a message.
 */
const mustBe = expected => ({ const: expected })

/** Rejects a string that does not match `pattern`. */
const matching = (pattern, expected) => ({ if: { type: 'string', pattern }, else: mustBe(expected) })

const inAnyCase = word => [...word].map(letter => `[${letter.toUpperCase()}${letter.toLowerCase()}]`).join('')

/** What the schema does not validate in place of a single value. */
const unchecked = {
  anyOf: [{ type: 'null' }, { type: 'string', pattern: '\\$\\{' }, { type: 'array', minItems: 1, maxItems: 1 }],
}

/** As in the agent, an empty value does not count. */
const isEmpty = { enum: [null, '', []] }

/** Editors validate and explain the keys in `patternProperties`, but do not propose them. */
const forKeys = (keys, schema) => ({ patternProperties: { [`^(${keys.join('|')})$`]: schema } })

const hasAnyKey = keys => ({ type: 'object', not: forKeys(keys, definition('isEmpty')) })

/**
 * @param schemas the schemas by name, such as `agent`
 * @param kinds the check kinds of src/checks/schema
 */
export function editorSchema(schemas, kinds) {
  const { agent, ...parts } = schemas
  const $defs = {
    unchecked,
    isEmpty,
    duration: matching(agent.$defs.duration.pattern, 'a duration with a unit (ms, s, m or h), such as 10s or 1m30s'),
  }
  for (const [name, schema] of Object.entries(parts)) $defs[name] = objectSchema(schema, name, $defs)
  $defs.check.allOf = checkRules(parts.check, kinds)
  return {
    $comment: 'Written by tools/generate.mjs from the other schemas.',
    $id: 'muster.schema.json',
    ...objectSchema(agent, '', $defs),
    title: 'muster configuration',
    type: 'object',
    $defs,
  }
}

/** Returns the schema of an object, and adds the objects inside it to `$defs`, named by their path. */
function objectSchema(node, name, $defs) {
  const { properties, additionalProperties } = node
  const inner = (child, key) => valueSchema(child, name === '' ? key : `${name}.${key}`, $defs)
  return {
    ...pick(node, ['description', 'required', 'additionalProperties']),
    type: ['object', 'null'],
    ...(properties !== undefined && keysWith(mapValues(properties, inner), key => isObsolete(properties[key]))),
    ...(typeof additionalProperties === 'object' && { additionalProperties: inner(additionalProperties, 'value') }),
  }
}

/** Keys that have no effect, that are deprecated, or that are another spelling of a key. */
const isObsolete = node =>
  node['x-effect'] === 'none'
  || node['x-deprecated'] !== undefined
  || ![undefined, 'templates', 'recursors'].includes(node['x-alias-of'])

/** Lists the hidden keys as patterns, like {@link forKeys}. */
function keysWith(schemas, isHidden) {
  const all = Object.entries(schemas)
  const hidden = all.filter(([key]) => isHidden(key)).map(([key, schema]) => [`^${key}$`, schema])
  return {
    properties: Object.fromEntries(all.filter(([key]) => !isHidden(key))),
    ...(hidden.length > 0 && { patternProperties: Object.fromEntries(hidden) }),
  }
}

function valueSchema(node, name, $defs) {
  const annotations = pick(node, annotationKeys)
  if (node['x-effect'] === 'none') annotations.description += ` No effect: ${node['x-effect-note']}.`
  if (node['x-deprecated'] !== undefined) annotations.description += ` Deprecated: ${node['x-deprecated']}.`
  const types = [node.type].flat()
  if (node.$ref === '#/$defs/duration') return { examples: ['10s'], ...annotations, ...scalar(definition('duration')) }
  if (node.$ref !== undefined) return { ...annotations, ...objectOrListOfOne(definitionName(node.$ref)) }
  if (node.type === 'object') {
    $defs[name] = objectSchema(node, name, $defs)
    return { ...annotations, ...objectOrListOfOne(name) }
  }
  if (node.type === 'array') {
    const items = valueSchema(node.items ?? {}, name, $defs)
    const list = { type: ['array', 'null'], items }
    // A single template needs no list.
    return { ...annotations, ...(node['x-alias-of'] === 'templates' ? { anyOf: [list, items] } : list) }
  }
  if (node.type === undefined) return annotations
  // Editors propose examples, but not the values inside a condition.
  const proposals = node.enum ?? node['x-values'] ?? (types.includes('boolean') ? [true, false] : undefined)
  return { ...(proposals !== undefined && { examples: proposals }), ...annotations, ...scalar(rulesOf(node, types)) }
}

const scalar = rules => ({ if: definition('unchecked'), else: rules })

/** With the example, an editor inserts the braces together with the key. */
const objectOrListOfOne = name => ({
  examples: [{}],
  anyOf: [definition(name), { type: 'array', minItems: 1, maxItems: 1, items: definition(name) }],
})

function rulesOf(node, types) {
  if (types.length > 1)
    return { if: { anyOf: types.map(type => ({ type })) }, else: mustBe(`of type ${types.join(' or ')}`) }
  const words = node['x-values']
  if (words !== undefined)
    return { if: { type: 'string', pattern: `^(${words.map(inAnyCase).join('|')})$` }, else: { enum: words } }
  return pick(node, ['type', 'enum', 'minimum', 'maximum', 'minLength'])
}

/** A check has exactly one kind, an interval if that kind is polled, and a valid URL. */
function checkRules({ properties }, allKinds) {
  const aliasesOf = key => Object.keys(properties).filter(name => properties[name]['x-alias-of'] === key)
  const keysOf = ({ targets }) => targets.flatMap(key => [key, ...aliasesOf(key)])
  const kinds = allKinds.filter(({ variantOf }) => variantOf === undefined)
  const withOneKind = (kind, at) => {
    const excluded = {
      if: definition('isEmpty'),
      else: mustBe(`absent, because the check already has ${kind.targets[0]}`),
    }
    const others = kinds.slice(at + 1).flatMap(keysOf)
    return { if: hasAnyKey(keysOf(kind)), then: forKeys(others, excluded) }
  }
  const targets = kinds.flatMap(kind => kind.targets).join(', ')
  const url = matching(
    `^(${inAnyCase('http')}[Ss]?://|/|:\\d|$)`,
    'a URL that starts with http:// or https://, or a path',
  )
  return [
    ...kinds.slice(0, -1).map(withOneKind),
    {
      if: { anyOf: [{ type: 'null' }, hasAnyKey(kinds.flatMap(keysOf))] },
      else: mustBe(`a check with one of the keys ${targets}`),
    },
    {
      if: hasAnyKey(kinds.filter(({ polled }) => polled).flatMap(keysOf)),
      then: { required: ['interval'], properties: { interval: true } },
    },
    { properties: { http: scalar(url) } },
  ]
}
