// Recognizes the files of other programs, which share a directory with muster's files when that is a project's folder.
import path from 'node:path'
import { configKeys, type KeyNode } from '../../generated/keys.js'
import { nearest } from '../../lib/text/nearest.js'
import { maxShown } from './diagnostic-limit.js'
import { quote, type KeyDiagnostic } from './key-diagnostic.js'
import { declaringKeys, findKey, nodeAt, settingBlocks } from './keys.js'
import { unsupportedKey } from './unsupported-keys.js'

/** These files have so many possible keys that some resemble muster's settings, such as `main` and `scripts`. */
const wellKnownNames = /^(?:package|package-lock|npm-shrinkwrap|[jt]sconfig(?:\..+)?|composer|deno)\.json$/

/** Many formats have these keys, so they say nothing about the program that a file is for. */
const commonKeys: ReadonlySet<string> = new Set(['$schema', 'name', 'version'])

const remedy =
  'give the service files a directory of their own, or name each one, as in "muster agent -config-file=web.json"'

/**
 * Returns the one error for a file that is plainly another program's. Returns undefined if the file has no unknown
 * top-level key, or if any of its keys may be meant for muster.
 */
export function foreignFileError(file: string, value: Readonly<Record<string, unknown>>): KeyDiagnostic | undefined {
  const keys = Object.keys(value)
  const unknown = keys.filter(key => findKey(configKeys, key) === undefined)
  const [first] = unknown
  // Standard input, `-hcl` and the labels of a container have no extension, and are in no directory.
  if (first === undefined || path.extname(file) === '' || value.$id === 'muster.schema.json') return undefined
  const isWellKnown = wellKnownNames.test(path.basename(file))
  if (isWellKnown ? mayDeclare(keys) : mayBeForMuster(keys)) return undefined
  const error = { path: [first], pointsAt: 'key', severity: 'error', code: 'unknown-key' } as const
  const message = `${quote(first)} is not a key of the configuration`
  // A single unknown key may also be a wrong guess.
  if (unknown.length === 1 && !isWellKnown)
    return {
      ...error,
      message,
      hint: `run "muster schema" to see all keys. If the file is another program's, ${remedy}`,
    }
  return { ...error, message: `${message}; the file looks like another program's`, hint: remedy }
}

const mayDeclare = (keys: readonly string[]): boolean =>
  keys.some(key => declaringKeys.has(key) && !commonKeys.has(key))
  || mayBeAnyOf(keys, ['service', 'services', 'check', 'checks'])

/** Also considers a key that is misspelled, written with dots, or outside its block. */
function mayBeForMuster(allKeys: readonly string[]): boolean {
  const keys = allKeys.filter(key => !commonKeys.has(key.toLowerCase()))
  if (keys.length === 0) return true
  const isMisplaced = (key: string): boolean => settingBlocks.some(block => nodeAt([block, key]) !== undefined)
  const firstSteps = keys.map(key => key.replace(/\..*/s, ''))
  const { service, check } = configKeys.keys ?? {}
  return (
    keys.some(key => isMisplaced(key) || unsupportedKey(key) !== undefined)
    || mayBeAnyOf(firstSteps, [configKeys, service, check].flatMap(keysOf))
  )
}

const keysOf = (node: KeyNode | undefined): readonly string[] => Object.keys(node?.keys ?? {})

/** Only the first keys are checked for typos, because that is slow and a file of data can have thousands. */
const mayBeAnyOf = (keys: readonly string[], candidates: readonly string[]): boolean =>
  keys.some((key, index) =>
    index < maxShown ? nearest(key, candidates) !== undefined : candidates.includes(key.toLowerCase()),
  )
