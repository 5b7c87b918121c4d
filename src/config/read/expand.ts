// References to the environment and to files in the string values of a config file (-config-expand-env).
import type { KeyNode } from '../../generated/keys.js'
import { isObject, type Fields } from '../../lib/data/plain-data.js'
import { errorCode, errorMessage, MusterError } from '../../lib/errors.js'
import { readSmallFileBytes } from '../../lib/fs/small-files.js'
import type { FlagSpec } from '../../lib/process/flags.js'
import { decodeText } from '../../lib/text/decode-text.js'
import { parseBool } from '../../lib/text/parse-bool.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { isSecretName, secretWords } from '../../lib/text/secret-words.js'
import { quote, type KeyDiagnostic } from './key-diagnostic.js'
import { nodeAt, valueAt, type Path } from './keys.js'
import { sizeLimit } from './syntax/index.js'

const maxFileBytes = 64 * 1024

export const expandEnvFlag = {
  name: 'config-expand-env',
  type: 'bool',
  help: 'Replace ${NAME}, ${NAME:-default} and ${file:PATH} in the string values of config files',
} as const satisfies FlagSpec

/** A file with this line is invalid without the flag, so that its references are never taken for ordinary text. */
export const requiresExpansionLine = `// muster: requires -${expandEnvFlag.name}`
const requiresExpansion = new RegExp(`^${requiresExpansionLine}$`, 'm')

/** Returns the error for a file that is read without the flag although it has {@link requiresExpansionLine}. */
export function missingFlagFindings(text: string): readonly KeyDiagnostic[] {
  if (!requiresExpansion.test(text)) return []
  const message = `a comment in the file requires -${expandEnvFlag.name}, but that flag is not set`
  const hint = `set the variables that the file refers to, and pass -${expandEnvFlag.name}; an agent needs a restart for both`
  return [{ path: [], pointsAt: 'value', severity: 'error', code: 'bad-reference', message, hint }]
}

export type EnvVariables = Readonly<Record<string, string | undefined>>

export interface Expansion {
  readonly env: EnvVariables
  /** Receives what comes from a file or lands in a secret key. */
  readonly secrets: SecretValues
}

export interface ExpandedConfig {
  readonly value: Fields
  /** Errors. The values at their paths are unchanged. They quote only the names of variables and files. */
  readonly findings: readonly KeyDiagnostic[]
  /** The result of reading each referenced file. */
  readonly files: ReadonlyMap<string, FileValue>
}

type FileValue = string | { readonly code: string; readonly reason: string }

export const referenceCodes: ReadonlySet<string> = new Set([
  'bad-reference',
  'missing-variable',
  'unreadable-reference',
])

const references = /\$(?:\$|\{([^}]*)(\}?))/g
const oneReference = /^\$\{[^}]+\}$/
const secretKey = new RegExp(`(?:${secretWords})(?!.*(?:ttl|file|path)$)`, 'i')

/** Removes what {@link expand} replaces: references and `$$`. */
export const withoutReferences = (text: string): string => text.replace(references, '')

/** Expands the values of a normalized file. What a reference yields is neither parsed nor expanded again. */
export function expand(value: Fields, expansion: Expansion): ExpandedConfig {
  const findings: KeyDiagnostic[] = []
  const context: Context = { ...expansion, files: new Map(), size: 0 }
  const visit = (item: unknown, path: Path, previous?: unknown): unknown => {
    if (Array.isArray(item)) return item.map((element, i) => visit(element, [...path, i], item[i - 1]))
    if (isObject(item))
      return Object.fromEntries(Object.entries(item).map(([key, member]) => [key, visit(member, [...path, key])]))
    if (typeof item !== 'string' || !item.includes('$')) return item
    try {
      return expandText(item, path, context, previous)
    } catch (error) {
      if (!(error instanceof MusterError)) throw error
      const { code, message, hint } = error
      findings.push({ path, pointsAt: 'value', severity: 'error', code, message, ...(hint !== undefined && { hint }) })
      return item
    }
  }
  return { value: visit(value, []) as Fields, findings, files: context.files }
}

interface Context extends Expansion {
  readonly files: Map<string, FileValue>
  /** Characters inserted so far. */
  size: number
}

/** @param previous the element before `text`, if that is in a list */
function expandText(text: string, path: Path, context: Context, previous: unknown): unknown {
  const node = nodeAt(path)
  const isText = node?.kind !== 'scalar' || node.types.join() === 'string'
  const isSecret = isText && holdsSecret(path)
  const publicOffsets = offsetsOutsideSecrets(text, previous === '-H' || previous === '--header' ? '-H ' : '')
  const expanded = text.replace(references, (_all, inside: string | undefined, close: string, offset: number) => {
    if (inside === undefined) return '$'
    const found = resolve(close === '' ? '' : inside, context)
    if (isSecret || !publicOffsets.has(offset)) context.secrets.add(found)
    if ((context.size += found.length) > sizeLimit)
      throw new MusterError('bad-reference', `the references of the file yield more than ${sizeLimit} characters`)
    return found
  })
  return node !== undefined && oneReference.test(text) ? converted(expanded, node) : expanded
}

function holdsSecret(path: Path): boolean {
  const keys = path.filter(step => typeof step === 'string').slice(-2)
  const [parent = '', name = ''] = keys
  const isHeader = ['header', 'headers', 'response_headers'].includes(parent)
  return (isHeader && isSecretName(name)) || secretKey.test(keys.join('.'))
}

/** The offsets of the references that are not in the password or a secret parameter of a URL, or in a secret header. */
function offsetsOutsideSecrets(text: string, flag: string): ReadonlySet<number> {
  const marked = flag + text.replace(references, (_all, _inside, _close, offset: number) => `\${${offset}}`)
  return new Set(Array.from(withoutRequestSecrets(marked).matchAll(/\$\{(\d+)\}/g), ([, offset]) => Number(offset)))
}

/** Converts to the number or boolean that a key takes. A string that is neither is left for validation to report. */
function converted(text: string, { types }: KeyNode): unknown {
  if (types.includes('string')) return text
  const trimmed = text.trim()
  if ((types.includes('integer') || types.includes('number')) && /^-?\d+(?:\.\d+)?$/.test(trimmed))
    return Number(trimmed)
  return types.includes('boolean') ? (parseBool(trimmed) ?? text) : text
}

function resolve(inside: string, { env, secrets, files }: Context): string {
  const [, name, file, fallback] = /^(?:([A-Za-z_]\w*)|file:(.+?))(?::-(.*))?$/s.exec(inside) ?? []
  if (inside.includes('${') || (name ?? file) === undefined)
    throw new MusterError('bad-reference', 'a reference must be ${NAME}, ${NAME:-default} or ${file:PATH}', {
      hint: 'write $${ for a literal ${',
    })
  if (file === undefined) {
    const value = Object.hasOwn(env, name ?? '') ? env[name ?? ''] : undefined
    const found = value === undefined || value === '' ? (fallback ?? value) : value
    if (found !== undefined) return found
    throw new MusterError('missing-variable', `the environment variable ${quote(name ?? '')} is not set`, {
      hint: 'set it, or give a default as in ${NAME:-default}',
    })
  }
  const read = files.get(file) ?? readReferenced(file)
  files.set(file, read)
  if (typeof read === 'string') {
    secrets.add(read)
    return read || (fallback ?? '')
  }
  if (read.code === 'ENOENT' && fallback !== undefined) return fallback
  throw new MusterError('unreadable-reference', `cannot read ${JSON.stringify(file.slice(0, 256))}: ${read.reason}`)
}

/** Returns a file's text without its final line break. */
export function readReferenced(file: string): FileValue {
  try {
    const bytes = readSmallFileBytes(file, maxFileBytes)
    return bytes
      ? decodeText(bytes, 'the file').replace(/\r?\n$/, '')
      : { code: 'ENOENT', reason: 'there is no such file' }
  } catch (error) {
    const code = errorCode(error) ?? 'EIO'
    if (code === 'ENCODING') return { code, reason: errorMessage(error) }
    if (error instanceof MusterError)
      return { code, reason: `it is not a regular file of at most ${maxFileBytes} bytes` }
    return { code, reason: code === 'EACCES' || code === 'EPERM' ? 'permission denied' : code }
  }
}

/** Adds a hint to an error about a value that would be a reference with the flag. */
export function withFlagHint(finding: KeyDiagnostic, value: Fields): KeyDiagnostic {
  const found = valueAt(value, finding.path)
  if (finding.pointsAt !== 'value' || typeof found !== 'string' || !oneReference.test(found)) return finding
  // A reference never yields a list or an object.
  if (nodeAt(finding.path)?.kind !== 'scalar') return finding
  return { ...finding, hint: `pass -${expandEnvFlag.name} to replace references` }
}
