import { tryParseJson } from '../lib/data/plain-data.js'
import { lookupSecretWords } from '../lib/text/secret-words.js'
import { requestSecrets } from '../lib/text/request-secrets.js'
import { replaceSpans } from '../lib/text/spans.js'
import { urlPasswords } from '../lib/text/url-passwords.js'
import { execLookup } from './exec.js'
import { execHint, invalid, type AddressLookup } from './provider.js'
import { providers } from './providers/all.js'

const execPrefix = /^\s*exec\s*=/
const word = String.raw`"(?:[^"\\]|\\.)*"|[^\s="][^\s=]*`
const pairs = new RegExp(String.raw`\s*(${word})\s*=\s*(${word})(?=\s|$)`, 'gy')

/** Whether an entry is a lookup, valid or not. No address contains `=`, but a template may. */
export const isLookup = (entry: string): boolean =>
  execPrefix.test(entry) || /\bprovider\s*=/.test(entry) || (entry.includes('=') && !entry.includes('{{'))

/**
 * Validates a lookup without running it. `name` identifies it in messages and holds no secret.
 * @throws MusterError AUTO_JOIN_INVALID
 */
export function parseLookup(entry: string): { readonly name: string; readonly run: AddressLookup } {
  if (execPrefix.test(entry)) {
    const args = entry.replace(execPrefix, '').match(/\S+/g)
    if (args === null) throw invalid('exec= names no program', execHint)
    return { name: `exec=${args[0]}`, run: execLookup(args) }
  }
  const values = parsePairs(entry.trimEnd())
  const name = values.get('provider') ?? ''
  const provider = providers.find(one => one.name === name)
  if (provider === undefined)
    throw invalid(
      name === '' ? 'provider= is missing' : `the provider ${quoted(name)} is not supported`,
      `the providers are ${providers.map(one => one.name).join(', ')}; for any other, ${execHint}`,
    )
  const unknown = [...values.keys()].find(key => key !== 'provider' && !provider.keys.includes(key))
  if (unknown !== undefined)
    throw invalid(
      `the key ${quoted(unknown)} is not supported with provider=${name}`,
      `its keys are ${provider.keys.join(', ')}; for anything else, ${execHint}`,
    )
  const nonEmpty = Object.fromEntries([...values].filter(([, value]) => value !== ''))
  return { name: `provider=${name}`, run: provider.prepare(nonEmpty) }
}

function parsePairs(entry: string): ReadonlyMap<string, string> {
  const values = new Map<string, string>()
  let end = 0
  for (const [all, ...words] of entry.matchAll(pairs)) {
    const [key, value] = words.map(unquoted)
    if (key === undefined || value === undefined) break
    if (values.has(key)) throw invalid(`the key ${quoted(key)} is repeated`, 'write one entry for each lookup')
    values.set(key, value)
    end += all.length
  }
  if (end === entry.length) return values
  throw invalid(
    `expected key=value at character ${end + entry.slice(end).search(/\S/) + 1}`,
    'put a value in double quotes if it has a space or an equals sign',
  )
}

const unquoted = (text: string): string | undefined =>
  text.startsWith('"') ? (tryParseJson(text) as string | undefined) : text

/** Hides anything that is not a plain name, since it may be part of a secret. */
const quoted = (name: string): string => (/^[a-z][a-z_]{0,23}$/i.test(name) ? `"${name}"` : '<hidden>')

const secretName = new RegExp(lookupSecretWords, 'i')
const secretArgument = new RegExp(
  String.raw`((?:${lookupSecretWords})[\w-]*=|\s-[\w-]*(?:${lookupSecretWords})[\w-]*\s+(?!-))(\S+)`,
  'gi',
)

/** Replaces the secrets of a valid entry with `hidden`, as Consul does. */
export const withoutLookupSecrets = (entry: string): string => splitSecrets(entry).masked

export function splitSecrets(entry: string): { readonly masked: string; readonly secrets: readonly string[] } {
  const secrets: string[] = []
  const hide = (before: string, secret: string): string => {
    secrets.push(secret)
    return `${before}hidden`
  }
  const masked = execPrefix.test(entry)
    ? entry.replace(secretArgument, (_all, before: string, secret: string) => hide(before, secret))
    : entry.replace(pairs, (all, key: string, value: string) =>
        secretName.test(unquoted(key) ?? key) ? hide(all.slice(0, -value.length), unquoted(value) ?? value) : all,
      )
  const spans = [...urlPasswords(masked), ...requestSecrets(masked)]
  secrets.push(...spans.map(span => masked.slice(...span)).filter(secret => secret !== 'hidden'))
  return { masked: replaceSpans(masked, spans, 'hidden'), secrets }
}
