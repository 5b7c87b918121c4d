import { checkKinds } from '../../checks/schema/index.js'
import { fieldsOf, type Fields } from '../../lib/data/plain-data.js'
import { didYouMean } from '../../lib/text/hint.js'
import { nearest } from '../../lib/text/nearest.js'
import { checkKeys, serviceKeys, type KeyNode } from '../../generated/keys.js'
import { validateConfig, type SchemaError } from '../../generated/validators.js'
import { maxShown } from './diagnostic-limit.js'
import { alternatives, describe, quote, type KeyDiagnostic } from './key-diagnostic.js'
import { unsupportedKey } from './unsupported-keys.js'
import { findKey, nodeAt, partOf, settingBlocks, valueAt, type Path } from './keys.js'
import { durationHint, typeHint } from './value-hints.js'

export interface SchemaDiagnostics {
  /** The errors up to the display limit. */
  readonly findings: readonly KeyDiagnostic[]
  readonly hidden: number
  /** The declarations and settings that have errors, as named by {@link partOf}. */
  readonly invalidParts: ReadonlySet<string>
}

const noDiagnostics: SchemaDiagnostics = Object.freeze({ findings: [], hidden: 0, invalidParts: new Set<string>() })

/**
 * Validates a normalized file against the schemas in one pass, using canonical key names. Only the errors up to the
 * display limit are formatted, since that costs more than finding them.
 */
export function schemaDiagnostics(value: Readonly<Record<string, unknown>>): SchemaDiagnostics {
  if (validateConfig(value)) return noDiagnostics
  const errors = withoutFollowUpErrors(validateConfig.errors ?? [])
  const invalidParts = new Set(
    errors.map(({ keyword, instancePath, params }) => {
      const path = stepsOf(instancePath)
      return partOf(keyword === 'additionalProperties' ? [...path, String(params.additionalProperty)] : path)
    }),
  )
  if (value.$id === 'muster.schema.json') return { findings: [savedSchema], hidden: 0, invalidParts }
  const bare = bareDeclaration(value, errors)
  if (bare !== undefined) return { findings: bare, hidden: 0, invalidParts }
  return {
    findings: errors.slice(0, maxShown).map(error => toDiagnostic(value, error)),
    hidden: Math.max(errors.length - maxShown, 0),
    invalidParts,
  }
}

const savedSchema: KeyDiagnostic = {
  path: ['$id'],
  pointsAt: 'key',
  severity: 'error',
  code: 'unknown-key',
  message: 'this file is the schema for editors, not a configuration',
  hint: 'move it out of the config directory',
}

/** Drops the "missing key" error that follows from misspelling that key. */
function withoutFollowUpErrors(errors: readonly SchemaError[]): readonly SchemaError[] {
  const required = errors.filter(({ keyword }) => keyword === 'required')
  if (required.length === 0) return errors
  const missing = new Map<string, Set<string>>()
  for (const { instancePath, params } of required) {
    const names = missing.get(instancePath) ?? new Set()
    missing.set(instancePath, names.add(String(params.missingProperty)))
  }
  for (const { keyword, instancePath, params } of errors) {
    const names = missing.get(instancePath)
    if (keyword !== 'additionalProperties' || names === undefined || names.size === 0) continue
    const intended = nearest(String(params.additionalProperty), [...names])
    if (intended !== undefined) names.delete(intended)
  }
  return errors.filter(
    ({ keyword, instancePath, params }) =>
      keyword !== 'required' || missing.get(instancePath)?.has(String(params.missingProperty)) === true,
  )
}

/** Keys that only a check has: its target and its interval. */
const checkOnlyKeys: ReadonlySet<string> = new Set([...checkKinds.flatMap(kind => kind.targets), 'interval'])

function isKindKey(key: string): boolean {
  const found = findKey(checkKeys, key)
  return found !== undefined && checkOnlyKeys.has(found.node.aliasOf ?? found.name.toLowerCase())
}

/** Detects a file that contains the body of a service or check without the enclosing key. */
function bareDeclaration(
  value: Readonly<Record<string, unknown>>,
  errors: readonly SchemaError[],
): readonly KeyDiagnostic[] | undefined {
  const unknown = errors
    .filter(error => error.keyword === 'additionalProperties' && error.instancePath === '')
    .map(error => String(error.params.additionalProperty))
  const known = Object.keys(value)
  const all = (node: KeyNode): boolean =>
    unknown.length > 0 && known.every(key => key === '$schema' || findKey(node, key) !== undefined)
  // `http: 8500` is a port.
  const isCheck = all(checkKeys) && known.some(key => isKindKey(key) && typeof value[key] !== 'number')
  const isService = all(serviceKeys) && known.some(key => key.toLowerCase() === 'name')
  if (!isCheck && !isService) return undefined
  const noun = isCheck ? 'check' : 'service'
  return [
    {
      path: [unknown[0] ?? ''],
      pointsAt: 'key',
      severity: 'error',
      code: `bare-${noun}`,
      message: `${quote(unknown[0] ?? '')} is not a setting of the agent; the file looks like the inside of a ${noun}`,
      hint: `wrap it: { "${noun}": { ... } }, or in HCL ${noun} { ... }`,
    },
  ]
}

function toDiagnostic(root: unknown, error: SchemaError): KeyDiagnostic {
  const { path, value } = resolvePointer(root, error.instancePath)
  const node = nodeAt(path)
  const name = nameOf(path)
  const base = { path, pointsAt: 'value', severity: 'error' } as const
  switch (error.keyword) {
    case 'additionalProperties':
      return unknownKey(path, node, String(error.params.additionalProperty), fieldsOf(value))
    case 'required':
      return {
        ...base,
        code: 'missing-key',
        message: `${node?.noun ?? 'it'} needs ${quote(String(error.params.missingProperty))}`,
      }
    case 'type':
      return wrongType(base, name, node, value, fieldsOf(valueAt(root, path.slice(0, -1))))
    case 'pattern':
      return {
        ...base,
        ...withHint(durationHint(value)),
        code: 'bad-duration',
        message: `${name} must be ${durations}, found ${describe(value)}`,
      }
    case 'enum':
      return {
        ...base,
        ...suggestion(value, node?.values ?? []),
        code: 'not-allowed',
        message: `${name} must be ${alternatives((node?.values ?? []).filter(text => text !== ''))}, found ${describe(value)}`,
      }
    case 'minimum':
    case 'maximum':
      return { ...base, code: 'out-of-range', message: `${name} must be ${range(node)}, found ${describe(value)}` }
    default:
      return { ...base, code: 'bad-value', message: `${name} is not allowed to be ${describe(value)}` }
  }
}

const durations = 'a duration such as "10s" or "1m30s"'

function unknownKey(path: Path, node: KeyNode | undefined, key: string, parent: Fields): KeyDiagnostic {
  const unsupported = path.length === 0 ? unsupportedKey(key) : undefined
  if (unsupported !== undefined) {
    return {
      path: [...path, key],
      pointsAt: 'key',
      severity: 'error',
      code: 'gone-key',
      message: `${quote(key)} is not accepted: ${unsupported.reason}`,
      hint: unsupported.hint,
    }
  }
  const noun = node?.noun ?? 'this object'
  return {
    path: [...path, key],
    pointsAt: 'key',
    severity: 'error',
    code: 'unknown-key',
    message: `${quote(key)} is not a key of ${noun}`,
    hint:
      nestedKeyHint([...path, ...key.split('.')], path.length)
      ?? spellingHint(key, node, parent)
      ?? otherBlockHint(key, path, parent[key])
      ?? 'run "muster schema" to see all keys',
  }
}

/** The manual names a nested key with dots, as in `acl.enabled`, but a file cannot. */
function nestedKeyHint(path: Path, from: number): string | undefined {
  const steps = path.slice(from).map(String)
  const isNested = steps.length > 1 && nodeAt(path) !== undefined
  return isNested ? `write ${steps.reverse().map(quote).join(' inside ')}` : undefined
}

function spellingHint(key: string, node: KeyNode | undefined, parent: Fields): string | undefined {
  const known = Object.entries(node?.keys ?? {})
  const near =
    nearest(
      key,
      known.flatMap(([name, { aliasOf }]) => (aliasOf === undefined ? name : [])),
    )
    ?? nearest(
      key,
      known.map(([name]) => name),
    )
  if (near === undefined) return undefined
  // For a container, the other key may be a default that the user has not written.
  if (Object.hasOwn(parent, near)) return `${didYouMean(near)} If you have written both, remove this key`
  const deprecated = node?.keys?.[near]?.deprecated
  return deprecated === undefined ? didYouMean(near) : `${quote(near)} is deprecated; ${deprecated}`
}

/** Returns a hint if an unknown key would be valid in another block. */
function otherBlockHint(key: string, path: Path, value: unknown): string | undefined {
  const lower = key.toLowerCase()
  const blocks = path.length === 0 ? settingBlocks.map(name => [name]) : [[]]
  const having = blocks.filter(candidate => Object.hasOwn(nodeAt(candidate)?.keys ?? {}, lower))
  // `http` is a key of both `ports` and `addresses`.
  const block = having.find(candidate => nodeAt([...candidate, lower])?.types.includes(typeof value)) ?? having[0]
  if (block === undefined) return undefined
  return block.length === 0
    ? `${quote(lower)} is a setting of the agent: move it to the top`
    : `write it inside ${quote(block.join('.'))}`
}

const typeNames: Readonly<Record<string, string>> = {
  string: 'a text',
  integer: 'a whole number',
  number: 'a number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
}

function wrongType(
  base: Pick<KeyDiagnostic, 'path' | 'pointsAt' | 'severity'>,
  name: string,
  node: KeyNode | undefined,
  value: unknown,
  parent: Fields,
): KeyDiagnostic {
  const found = describe(value, name)
  if (node?.format === 'duration')
    return {
      ...base,
      ...withHint(durationHint(value)),
      code: 'bad-duration',
      message: `${name} must be ${durations}, found ${found}`,
    }
  const types = node?.types ?? []
  const expected = types.map(type => typeNames[type] ?? type).join(' or ')
  return {
    ...base,
    ...withHint(node && typeHint(node, value, parent)),
    code: 'wrong-type',
    message: `${name} must be ${expected}, found ${found}`,
  }
}

const withHint = (hint: string | undefined): { hint?: string } => (hint === undefined ? {} : { hint })

function suggestion(value: unknown, values: readonly string[]): { hint?: string } {
  const near =
    typeof value === 'string'
      ? nearest(
          value,
          values.filter(text => text !== ''),
        )
      : undefined
  return near === undefined ? {} : { hint: didYouMean(near) }
}

function range(node: KeyNode | undefined): string {
  const { minimum, maximum } = node?.limits ?? {}
  if (minimum === undefined) return `at most ${maximum ?? ''}`
  return maximum === undefined ? `at least ${minimum}` : `from ${minimum} to ${maximum}`
}

/** Returns the quoted key for a message; for a list element, the list's key and the index. */
function nameOf(path: Path): string {
  const last = path.at(-1)
  return typeof last === 'number' ? `${quote(String(path.at(-2) ?? ''))}[${last}]` : quote(last ?? 'the file')
}

/** Resolves a JSON pointer. List indexes become numbers. */
function resolvePointer(root: unknown, pointer: string): { path: Path; value: unknown } {
  const path: (string | number)[] = []
  let value = root
  for (const step of stepsOf(pointer)) {
    path.push(Array.isArray(value) ? Number(step) : step)
    value = (value as Readonly<Record<string, unknown>>)[step]
  }
  return { path, value }
}

const stepsOf = (pointer: string): readonly string[] =>
  pointer
    .split('/')
    .slice(1)
    .map(step => step.replaceAll('~1', '/').replaceAll('~0', '~'))
