// Generates src/generated from schemas/ and from the check kinds in src/checks/schema, which define the check schema.
//   validators.js, .d.ts   Ajv validators, precompiled into one module without imports
//   types.ts               TypeScript types of a configuration file, after aliases are resolved
//   keys.ts                every key with its kind, default, aliases, and whether a reload applies it
//   node tools/generate.mjs   also writes schemas/check.schema.json for editors; a test fails if it is out of date
import { build } from 'esbuild'
import { createHash } from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

const root = path.join(path.dirname(fileURLToPath(import.meta.url)), '..')
const schemasFolder = path.join(root, 'schemas')
const checkSchema = 'check.schema.json'
const outFolder = path.join(root, 'src/generated')
/** The schemas. Each references only those after it. */
export const schemaNames = ['agent', 'node', 'service', 'check', 'watch', 'template', 'key', 'query']
/** Maps each schema file to the name of what is generated from it, such as `configKeys`. */
const namesBy = nameOf =>
  Object.fromEntries(schemaNames.map(name => [`${name}.schema.json`, nameOf(name === 'agent' ? 'config' : name)]))
const schemaFiles = schemaNames.map(name => `${name}.schema.json`)

/**
 * Derives src/generated from the schemas: validators, types and key tables. Does nothing when this file, the schemas and
 * the keys of the check kinds are unchanged, and then does not load the compilers, which takes half a second.
 */
export async function generate() {
  const checks = await checkSchemaText()
  const texts = schemaFiles.map(name =>
    name === checkSchema ? checks : fs.readFileSync(path.join(schemasFolder, name), 'utf8'),
  )
  const stamp = createHash('sha256')
    .update([fs.readFileSync(fileURLToPath(import.meta.url), 'utf8'), ...texts].join('\0'))
    .digest('hex')
  const stampFile = path.join(outFolder, '.stamp')
  if (fs.existsSync(stampFile) && fs.readFileSync(stampFile, 'utf8') === stamp) return
  fs.mkdirSync(outFolder, { recursive: true })
  const schemas = Object.fromEntries(
    schemaFiles.map((name, i) => [name, withoutLocalReferences(withoutReference(JSON.parse(texts[i] ?? '')))]),
  )
  const canonical = Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, withoutAliases(schema)]))
  write('validators.js', await validators(canonical))
  write('validators.d.ts', validatorTypes())
  write('types.ts', await types(canonical))
  write('keys.ts', keys(schemas))
  write('.stamp', stamp)
}

/** Returns the check schema built from the check kinds, with one line per key. */
export async function checkSchemaText() {
  const bundled = await build({
    entryPoints: [path.join(root, 'src/checks/schema/schema.ts')],
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    write: false,
    logLevel: 'warning',
  })
  const code = Buffer.from(bundled.outputFiles[0].contents).toString('base64')
  const module = await import(`data:text/javascript;base64,${code}`)
  const { properties, ...rest } = module.checkSchema()
  const note = { $comment: 'Written by tools/generate.mjs from src/checks/schema.' }
  const lines = Object.entries({ ...note, ...rest, properties }).map(([key, value]) =>
    key === 'properties' || key === '$defs'
      ? `  "${key}": {\n${Object.entries(value)
          .map(([name, one]) => `    ${JSON.stringify(name)}: ${JSON.stringify(one)}`)
          .join(',\n')}\n  }`
      : `  ${JSON.stringify(key)}: ${JSON.stringify(value)}`,
  )
  return `{\n${lines.join(',\n')}\n}\n`
}

/** Writes by rename, so that a concurrent build never reads a partial file. */
function write(name, text) {
  const target = path.join(outFolder, name)
  fs.writeFileSync(`${target}.${process.pid}`, text)
  fs.renameSync(`${target}.${process.pid}`, target)
}

/** Applies `change` to every node of a schema, bottom-up. */
function mapNodes(node, change) {
  if (Array.isArray(node)) return node.map(item => mapNodes(item, change))
  if (node === null || typeof node !== 'object') return node
  return change(
    Object.fromEntries(
      Object.entries(node).map(([key, value]) => [key, key === 'default' ? value : mapNodes(value, change)]),
    ),
  )
}

/** Removes the keywords that only tools/reference.mjs and editors use. */
const withoutReference = schema =>
  mapNodes(schema, node =>
    Object.fromEntries(
      Object.entries(node).filter(([key, value]) => key !== 'x-parts' && !(key === 'examples' && Array.isArray(value))),
    ),
  )

function withoutLocalReferences(schema) {
  const { $defs: definitions = {}, ...rest } = schema
  return mapNodes(rest, ({ $ref: reference, ...node }) => {
    if (typeof reference !== 'string') return reference === undefined ? node : { $ref: reference, ...node }
    if (!reference.startsWith('#/$defs/')) return { $ref: reference, ...node }
    return { ...definitions[reference.slice('#/$defs/'.length)], ...node }
  })
}

/** Removes alias keys, because normalization resolves them before validation. */
function withoutAliases(schema) {
  return mapNodes(schema, node =>
    node.properties === undefined
      ? node
      : {
          ...node,
          properties: Object.fromEntries(
            Object.entries(node.properties).filter(([, property]) => property['x-alias-of'] === undefined),
          ),
        },
  )
}

async function validators(schemas) {
  const { default: Ajv } = await import('ajv/dist/2020.js')
  const { default: standalone } = await import('ajv/dist/standalone/index.js')
  const ajv = new Ajv({
    allErrors: true,
    strict: true,
    strictSchema: false,
    allowUnionTypes: true,
    messages: false,
    inlineRefs: false,
    code: { esm: true, source: true, optimize: 2 },
  })
  for (const [name, schema] of Object.entries(schemas)) ajv.addSchema(withSharedParts(withoutNotes(schema)), name)
  const code = withoutUnusedFields(withoutCopies(standalone(ajv, { validateConfig: 'agent.schema.json' })))
  const bundled = await build({
    stdin: { contents: code, resolveDir: root, loader: 'js' },
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.19',
    write: false,
    minify: true,
    logLevel: 'warning',
  })
  return `// Generated from schemas/ by tools/generate.mjs.\n${bundled.outputFiles[0].text}`
}

/**
 * Moves the schema of each key to `$defs`, where equal ones are shared. Ajv then writes many small functions, of which
 * V8 compiles only those for the keys in use.
 */
function withSharedParts(schema) {
  const names = new Map()
  const reference = part => {
    const text = JSON.stringify(part)
    if (!names.has(text)) names.set(text, `part${names.size}`)
    return { $ref: `#/$defs/${names.get(text)}` }
  }
  const root = mapNodes(schema, node => {
    if (node.properties === undefined) return node
    const properties = Object.entries(node.properties).map(([key, part]) => [key, part.$ref ? part : reference(part)])
    return { ...node, properties: Object.fromEntries(properties) }
  })
  return { ...root, $defs: Object.fromEntries([...names].map(([text, name]) => [name, JSON.parse(text)])) }
}

/** No message uses the path in the schema, and only options that modify the data need its parent. */
const withoutUnusedFields = code => code.replaceAll(/schemaPath:"[^"]*",|parentData:\w+,parentDataProperty:"\w+",/g, '')

/**
 * Ajv copies the accumulated errors for each invalid list element, which takes minutes for thousands of elements.
 * Appending in place is safe: the array comes from validating the first invalid element, and nothing else reads it.
 */
function withoutCopies(code) {
  const joined = code.replaceAll(/vErrors\.concat\((validate\d+)\.errors\)/g, 'joinErrors(vErrors,$1.errors)')
  if (joined === code || joined.includes('.concat('))
    throw new Error('the compiled checks join their errors in another way than tools/generate.mjs knows')
  return `function joinErrors(all,more){for(const error of more)all.push(error);return all}\n${joined}`
}

/** Removes annotations, which would double the size of the compiled validators. */
const withoutNotes = schema =>
  mapNodes(schema, node =>
    Object.fromEntries(
      Object.entries(node).filter(
        ([key, value]) => typeof value === 'object' || !/^(description|title|deprecated|x-.*|default)$/.test(key),
      ),
    ),
  )

function validatorTypes() {
  return `// Generated from schemas/ by tools/generate.mjs.
/** A validation error: the keyword, its location (a JSON pointer) and its parameters. */
export interface SchemaError {
  readonly keyword: string
  readonly instancePath: string
  readonly params: Readonly<Record<string, unknown>>
}
/** Returns true if the value is valid. Otherwise \`errors\` holds all errors until the next call. */
export interface Validator {
  (value: unknown): boolean
  errors?: readonly SchemaError[] | null
}
export declare const validateConfig: Validator
`
}

async function types(schemas) {
  const { compile } = await import('json-schema-to-typescript')
  const [main, ...others] = schemaFiles
  // Drop the siblings of each $ref. With a description next to it, each use would become a separate type.
  const inlined = name => {
    const schema = { ...schemas[name] }
    delete schema.$id
    delete schema.$schema
    return mapNodes(schema, node => (typeof node.$ref === 'string' ? { $ref: `#/$defs/${node.$ref}` } : node))
  }
  const combined = { ...inlined(main), $defs: Object.fromEntries(others.map(name => [name, inlined(name)])) }
  return compile(combined, 'WrittenConfig', {
    bannerComment: '// Generated from schemas/ by tools/generate.mjs.',
    additionalProperties: false,
    format: false,
  })
}

/** Returns the key tables as TypeScript: one constant per schema, with referenced schemas first. */
function keys(schemas) {
  const names = namesBy(name => `${name}Keys`)
  const constants = Object.keys(names)
    .reverse()
    .map(
      file =>
        `export const ${names[file]}: KeyNode = ${source(keyNode(schemas[file], schemas[file]['x-noun']), names)}\n`,
    )
  return `// Generated from schemas/ by tools/generate.mjs.
/** Schema information about one key. */
export interface KeyNode {
  /**
   * \`object\` has \`keys\`; \`map\` has keys of the user's choice with \`item\` values; \`list\` has \`item\` values.
   */
  readonly kind: 'scalar' | 'list' | 'object' | 'map'
  /** JSON types that are allowed. */
  readonly types: readonly string[]
  /** The name of the object in messages, such as "a check". */
  readonly noun: string
  readonly keys?: Readonly<Record<string, KeyNode>>
  readonly item?: KeyNode
  readonly format?: string
  readonly values?: readonly string[]
  readonly limits?: Readonly<Record<string, number>>
  readonly default?: unknown
  /** Dotted path of the key that this one is an alias of, relative to the file's root or naming a sibling. */
  readonly aliasOf?: string
  /** The alias is a shell command line, and its target a program with arguments. */
  readonly aliasIsShell?: boolean
  /** Dotted path of a boolean that the alias enables, unless the file sets it. */
  readonly aliasTurnsOn?: string
  /** What to use instead. */
  readonly deprecated?: string
  /** Whether a reload applies a new value. */
  readonly reload?: 'live' | 'restart'
  /** Set if the key is accepted but has no effect. Contains the reason, or an empty string. */
  readonly noEffect?: string
  /** Names a file that must exist. */
  readonly namesFile?: boolean
}

${constants.join('\n')}`
}

function keyNode(schema, noun) {
  if (schema.$ref !== undefined) return { $ref: schema.$ref }
  const allowed = [schema.type].flat()
  const node = { kind: kindOf(schema, allowed), types: allowed, noun: schema['x-noun'] ?? noun }
  if (schema.properties !== undefined)
    node.keys = Object.fromEntries(
      Object.entries(schema.properties).map(([key, property]) => [key, keyNode(property, key)]),
    )
  const item =
    schema.items ?? (typeof schema.additionalProperties === 'object' ? schema.additionalProperties : undefined)
  if (item !== undefined) node.item = keyNode(item, noun)
  const limits = Object.fromEntries(
    ['minimum', 'maximum', 'minLength'].filter(name => schema[name] !== undefined).map(name => [name, schema[name]]),
  )
  if (Object.keys(limits).length > 0) node.limits = limits
  const plain = {
    format: schema['x-format'],
    values: schema.enum ?? schema['x-values'],
    default: schema.default,
    aliasOf: schema['x-alias-of'],
    aliasIsShell: schema['x-alias-is-shell'],
    aliasTurnsOn: schema['x-alias-turns-on'],
    deprecated: schema['x-deprecated'],
    reload: schema['x-reload'],
    noEffect: schema['x-effect'] === 'none' ? (schema['x-effect-note'] ?? '') : undefined,
    namesFile: schema['x-file'],
  }
  return { ...node, ...Object.fromEntries(Object.entries(plain).filter(([, value]) => value !== undefined)) }
}

function kindOf(schema, allowed) {
  if (schema.properties !== undefined) return 'object'
  if (allowed.includes('object')) return 'map'
  return allowed.includes('array') && allowed.length === 1 ? 'list' : 'scalar'
}

/** Converts a value to source code. A reference to another schema becomes the name of its constant. */
function source(value, names) {
  if (Array.isArray(value)) return `[${value.map(item => source(item, names)).join(', ')}]`
  if (value === null || typeof value !== 'object') return JSON.stringify(value)
  if (typeof value.$ref === 'string') return names[value.$ref]
  return `{${Object.entries(value)
    .map(([key, item]) => `${JSON.stringify(key)}: ${source(item, names)}`)
    .join(', ')}}`
}

if (process.argv[1] !== undefined && path.resolve(process.argv[1]) === fileURLToPath(import.meta.url)) {
  fs.writeFileSync(path.join(schemasFolder, checkSchema), await checkSchemaText())
  await generate()
}
