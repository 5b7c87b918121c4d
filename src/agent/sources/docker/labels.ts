import { parseServiceText, serviceValueFromText, type Diagnostic } from '../../../config/index.js'
import { fieldsOf, isObject, tryParseJson, type Fields } from '../../../lib/data/plain-data.js'
import { MusterError } from '../../../lib/errors.js'
import { parseBool } from '../../../lib/text/parse-bool.js'
import type { Container } from './container.js'

const prefix = 'muster.'
/** Labels that are not keys of a service. */
const reserved = new Set(['service', 'network', 'internal', 'ignore', 'healthcheck'])

/** Splits at commas; `\,` is a comma within a tag. */
export const splitTags = (text: string): readonly string[] =>
  text
    .split(/(?<!\\),/)
    .map(tag => tag.replaceAll('\\,', ',').trim())
    .filter(tag => tag !== '')

/** @throws MusterError unless the label is absent or a boolean */
export function flagLabel({ labels }: Container, key: 'internal' | 'ignore' | 'healthcheck'): boolean | undefined {
  const text = labels[prefix + key]
  const flag = text === undefined ? undefined : parseBool(text)
  if (text === undefined || flag !== undefined) return flag
  throw new MusterError(
    'bad-label',
    `${prefix}${key} must be true or false, found ${JSON.stringify(text.slice(0, 60))}`,
  )
}

const protocolSuffix = /(?<=^\d{1,5})\/(tcp|udp|sctp)$/

/** The protocol in a label such as `muster.port=53/udp`. */
export const portProtocol = ({ labels }: Container): string | undefined =>
  protocolSuffix.exec(labels[`${prefix}port`] ?? '')?.[1]

/** Returns the keys of a service that the flat `muster.*` labels set. Their values are not validated yet. */
export function flatService({ labels }: Container): Fields {
  return Object.entries(labels).reduce<Fields>((service, [label, text]) => {
    const key = label.slice(prefix.length)
    if (!label.startsWith(prefix) || reserved.has(key)) return service
    if (key === 'tags') {
      const list = tryParseJson(text)
      return { ...service, tags: Array.isArray(list) ? list : splitTags(text) }
    }
    const path = key.startsWith('meta.') ? ['meta', key.slice('meta.'.length)] : key.split('.', maxDepth)
    const leaf = serviceValueFromText(path, key === 'port' ? text.replace(protocolSuffix, '') : text)
    const nested = path.reduceRight((value, step) => ({ [step]: value }), leaf)
    return overlay(service, fieldsOf(nested))
  }, {})
}

/** Deeper than any key of a service. */
const maxDepth = 8

/**
 * Reads the label `muster.service`. `value` is undefined if it is absent or has a syntax error.
 * @throws MusterError if it is evidently no object, for which the parser's advice is about files
 */
export function serviceLabel({ labels }: Container): { value: Fields | undefined; diagnostics: readonly Diagnostic[] } {
  const text = labels[`${prefix}service`]
  if (text === undefined) return { value: undefined, diagnostics: [] }
  if (!/^\s*[{/]/.test(text))
    throw new MusterError('bad-label', `${prefix}service must be one object in JSON5, such as { name: "shop" }`, {
      hint: `to set only the name, use ${prefix}name`,
    })
  const { value, diagnostics } = parseServiceText(text)
  return {
    value,
    diagnostics: diagnostics.map(({ at, message, ...rest }) => ({
      ...rest,
      message: `${prefix}service:${at?.line ?? 1}:${at?.column ?? 1}: ${message}`,
    })),
  }
}

/** Merges objects recursively. Other values of `top` replace those of `base`. */
export function overlay(base: Fields, top: Fields): Fields {
  const merged = Object.entries(top).map(([key, value]) => {
    const below = Object.hasOwn(base, key) ? base[key] : undefined
    return [key, isObject(below) && isObject(value) ? overlay(below, value) : value] as const
  })
  return { ...base, ...Object.fromEntries(merged) }
}
