// Hints for a value of the wrong type. What they propose is written the same way in JSON, JSON5 and HCL.
import type { KeyNode } from '../../generated/keys.js'
import { isObject, type Fields } from '../../lib/data/plain-data.js'
import { platform } from '../../lib/platform/index.js'
import { parseDuration } from '../../lib/time/duration.js'
import { findKey } from './keys.js'
import { formOf } from './value-forms.js'

/**
 * Whether a string is short enough to be repeated in a hint. Longer ones are not matched either, because a repeating
 * pattern can overflow the stack on megabytes of input.
 */
const isShort = (text: string): boolean => text.length <= 100

export function durationHint(value: unknown): string | undefined {
  if (typeof value !== 'string' && typeof value !== 'number') return undefined
  const text = isShort(String(value)) ? String(value) : ''
  const days = /^(\d{1,4})\s*d(?:ays?)?$/.exec(text)?.[1]
  if (days !== undefined) return `there are no days: write "${Number(days) * 24}h"`
  const [, count, unit] = /^(\d{1,6})\s*(ms|s|m|h)(?:ec(?:ond)?s?|in(?:ute)?s?|ours?)?$/.exec(text) ?? []
  if (count !== undefined && unit !== undefined) return `write "${count}${unit}"`
  // A larger number is meant in milliseconds or nanoseconds.
  const isSeconds = /^\d{1,6}(?:\.\d+)?$/.test(text) && parseDuration(`${text}s`) !== undefined
  if (!isSeconds) return 'units are ns, us, ms, s, m and h'
  return typeof value === 'number' ? `write "${text}s" for ${text} seconds` : `name the unit: "${text}s"`
}

/** @param parent the object that has the key */
export function typeHint(node: KeyNode, value: unknown, parent: Fields): string | undefined {
  const { types, item } = node
  if (typeof value === 'string') {
    if ((types.includes('integer') || types.includes('number')) && /^-?\d{1,15}$/.test(value))
      return `write ${Number(value)} without quotes`
    if (types.includes('boolean') && /^(?:true|false)$/i.test(value))
      return `write ${value.toLowerCase()} without quotes`
    if (item?.types.includes('string') !== true || node.kind !== 'list') return undefined
    return formOf(node) === 'args' ? argsHint(value, parent) : listHint(value)
  }
  if (typeof value === 'number' && /^(?:hostPort|grpcTarget)$/.test(formOf(node) ?? '') && types.includes('boolean'))
    return `write "127.0.0.1:${value}", or true for the address and port of the service`
  // The digits as written are gone: 1.10 has become 1.1, and in HCL 0660 has become 432.
  if (types.includes('string') && (typeof value === 'number' || typeof value === 'boolean'))
    return 'put the value in quotes'
  const isElement =
    node.kind === 'list'
    && item?.kind === 'object'
    && isObject(value)
    && Object.keys(value).some(key => findKey(item, key) !== undefined)
  return isElement ? 'put it in brackets: [ ... ]' : undefined
}

/** HCL reads no escapes inside `${...}`, and -config-expand-env would replace it. */
const isRepeatable = (text: string): boolean => isShort(text) && !/\$[{$]/.test(text)

const writeList = (texts: readonly string[]): string => `write [${texts.map(text => JSON.stringify(text)).join(', ')}]`

function listHint(text: string): string {
  if (text === '') return 'write []'
  // The text may be one element or several.
  return isRepeatable(text) && !/[\s,"'[]/.test(text)
    ? writeList([text])
    : 'write a list in brackets, with each element in its own quotes'
}

/** Anything but plain words, a variable assignment, or a command that only a shell has. */
const needsShell = /[^\w @%+=:,./-]|^\w+=|^(?:\.|cd|command|eval|exec|exit|export|source|type|ulimit)(?: |$)/

/** A Windows path, or a path whose space may be a part of it. */
const isAmbiguous = /\\\w|^\S*\/\S* [\w.]+\//

function argsHint(text: string, { docker_container_id: container, shell }: Fields): string {
  const line = text.trim()
  if (line === '' || line.startsWith('[') || !isRepeatable(line) || isAmbiguous.test(line))
    return 'write a list in which the program and each argument are separate strings'
  if (!needsShell.test(line)) return writeList(line.split(/ +/))
  if (container === undefined) return writeList(platform.processes.shell(line))
  return writeList(shell === undefined || shell === '' ? ['/bin/sh', '-c', line] : [line])
}
