import { isUtf8 } from 'node:buffer'
import path from 'node:path'
import type { WrittenKey } from '../../../generated/types.js'
import { lengthError, maxKvKeyBytes } from '../../../model/catalog/name-limits.js'
import { directoryPrefix } from '../../key-files.js'
import { quote } from '../../read/key-diagnostic.js'
import type { KeyDefinition, PrefixDefinition } from '../../types.js'
import type { ProblemCollector } from '../problem.js'

/** The sets of keys that an entry may have. */
const forms = ['key,value', 'key,file', 'prefix,directory']

/**
 * Completes an entry of `kv`, without reading the files that it names.
 * @param file the config file, whose directory relative paths start at
 */
export function completeKey(
  written: WrittenKey,
  problems: ProblemCollector,
  file: string,
): KeyDefinition | PrefixDefinition | undefined {
  const given = (['key', 'value', 'file', 'prefix', 'directory'] as const).filter(key => written[key] !== undefined)
  if (!forms.includes(given.join())) {
    const found = given.map(quote).join(' and ') || 'none of them'
    const message = `an entry of "kv" needs "key" with "value" or "file", or "prefix" with "directory"; found ${found}`
    problems.error([], 'bad-source', message, 'keep exactly one of these pairs')
    return undefined
  }
  const { key, prefix = '', value, directory = '', flags = 0, initial: isInitial = false } = written
  const absolute = (relative = ''): string => path.resolve(path.dirname(file), relative)
  validateName(key ?? prefix, key === undefined ? 'prefix' : 'key', problems)
  if (key !== undefined) {
    if (isLikelyExport(written)) problems.warning(['value'], 'base64-value', exportedMessage, exportedHint)
    const content = value === undefined ? { file: absolute(written.file) } : { value }
    return { kind: 'key', name: key, content, flags, isInitial }
  }
  return { kind: 'prefix', name: directoryPrefix(prefix), directory: absolute(directory), flags, isInitial }
}

const exportedMessage = 'the entry looks like the output of "muster kv export", and its base64 is stored undecoded'
const exportedHint =
  'decode the export with jq \'map(.value |= @base64d)\', or load it with "muster kv import"; to store base64, omit "flags" or use "file"'

/** An export always has `flags`. Words such as `true` are valid base64 too, but are short and decode to no text. */
function isLikelyExport({ flags, value = '' }: WrittenKey): boolean {
  if (flags === undefined || value === '') return false
  const decoded = Buffer.from(value, 'base64')
  return decoded.toString('base64') === value && (isUtf8(decoded) || value.endsWith('=') || value.length > 40)
}

function validateName(name: string, field: 'key' | 'prefix', problems: ProblemCollector): void {
  const tooLong = lengthError(`the ${field}`, name, maxKvKeyBytes)
  if (tooLong !== undefined) problems.error([field], 'too-long', tooLong, 'shorten it')
  if (name.startsWith('/'))
    problems.error(
      [field],
      'bad-value',
      `the ${field} ${quote(name)} starts with a slash`,
      'remove every slash at the start',
    )
  if (/[\p{Cc}\p{Cs}]/u.test(name))
    problems.error([field], 'bad-value', `the ${field} ${quote(name)} has unprintable characters`, 'remove them')
}
