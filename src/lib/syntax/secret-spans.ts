// Finds secrets in JSON, JSON5 and HCL source without parsing it, because the files that get quoted are the broken
// ones. It tolerates one typo in a key, separator or value, and masks too much rather than too little.
import { lookupSecretWords, secretWords } from '../text/secret-words.js'
import { urlPasswords } from '../text/url-passwords.js'
import { secretShapes } from '../text/secret-shapes.js'
import { requestSecrets } from '../text/request-secrets.js'
import type { Span } from '../text/spans.js'
import { headerSpans } from './header-spans.js'

/** Unanchored regular expression source for `word` with one character inserted, removed, replaced or swapped. */
const misspelled = (word: string): string =>
  Array.from(word, (letter, at) => {
    const before = word.slice(0, at)
    const after = word.slice(at + 1)
    if (at === 0) return `${after}|${after.charAt(0)}${letter}${after.slice(1)}`
    return `${before}[^]?${after}|${before}[^]${letter}${after}|${before}${after.charAt(0)}${letter}${after.slice(1)}`
  }).join('|')

/** The keys of `acl.tokens` that no other setting shares. They match even if the enclosing block is broken. */
const tokenKinds =
  '\\b(?:(?:agent_)?master|agent(?:_recovery)?|default|replication|initial_management|config_file_service_registration)\\b'
const typos = ['token', 'secret', 'password', 'encrypt', 'authorization', 'cookie'].map(misspelled).join('|')
/** Some English words are one letter away from "token". */
const restOfKey = `[\\w.-]{0,64}(?![\\w.-])(?<!taken|broken|spoken)`
const separator = `["']?\\s*[:=]\\s*`
/** Excludes `--token=abc` and `?token=abc`, which end before the value that contains them. */
const notEmbedded = `(?!(?<=(?:[?&]|[\\s"']-)[\\w-]{1,80})(?:=[^\\s"']|["']\\s*,))`

/** Excludes the end of a reference such as `${DB_PASSWORD}`, whose closing quote would start a value. */
const notInReference = `(?!(?<=\\$\\{[\\w:/.-]{1,256})[\\w/.-]{0,2}\\})`

/** Keys that describe a secret and do not hold one. */
const describesSecret = /(?:ttl|file|path)["']?\s*[:=]\s*$/i

/** Each pattern ends where the value of a secret key starts. */
const secretKeys: readonly RegExp[] = [
  new RegExp(`(?:(?:${secretWords}|${typos})${restOfKey}|${tokenKinds})${notEmbedded}${separator}`, 'gi'),
  // A damaged separator, unless the word is itself a value.
  new RegExp(
    `(?:(?:${secretWords})${restOfKey}|${tokenKinds}\\w?)(?<![:=]\\s?["'][\\w ./-]{0,80})${notEmbedded}${notInReference}(?:["']|(?!["']))(?:\\s*\\S){0,2}?\\s*(?=["'[<])`,
    'gi',
  ),
]

const anyKey = `["']?[\\w.-]{1,64}["']?\\s*[:={]`
const comment = '#|/[/*]'

/** What follows a complete value: a closing bracket, a comment, the next key or the end of the file. */
const afterValue = `(?=\\s{0,200}(?:$|[}\\]](?!\\w)|[,;]\\s*(?:$|[{}\\]]|${comment}|${anyKey}))|\\s{1,200}(?:${comment}|${anyKey}))`
const valueEnds = {
  '"': new RegExp(`(?<!(?<!\\\\)\\\\)"${afterValue}`, 'g'),
  "'": new RegExp(`(?<!(?<!\\\\)\\\\)'${afterValue}`, 'g'),
  '[': new RegExp(`\\]${afterValue}`, 'g'),
  // A heredoc whose first line is damaged.
  '<': new RegExp(`(?![^\\r\\n])(?<=\\n[ \\t]*\\w+)${afterValue}`, 'g'),
  'bare': new RegExp(`(?<=[^\\s{[])["']?${afterValue}`, 'g'),
} as const

/** Values that are not secrets: booleans, null, empty lists, and blocks, whose keys are checked separately. */
const harmless = new RegExp(
  `(?:true|false|null|\\[\\s*\\]|\\{\\s*\\})${afterValue}|(?:\\[\\s*)?\\{\\s*(?:${comment}|${anyKey})`,
  'y',
)

/** The start and the end of an `acl.tokens` block, in which every value is a secret, and the start of such a value. */
const tokensStart = new RegExp(`(?:${misspelled('tokens')})(?:${separator}\\{|\\s*\\{|(?=[^]{0,16}?dns))`, 'gi')
const tokensEnd = new RegExp(`\\}${afterValue}(?![\\s,"']*dns)`, 'g')
const tokensValue = /[:=]\s*|dns\w?["']?(?:\s*\S){0,2}?\s*(?=["'])/g

const inCommentLine = /(?<=^[ \t]*(?:#|\/\/).{0,200})(?![[<]).*/my
const heredoc = /<<-?(\w{1,64})\r?\n/y

/** The secret in a program argument or URL parameter is the first group. */
const embedded = new RegExp(`[-?&](?:${secretWords})[\\w-]{0,64}(?:=|[ \\t]+|["']\\s*,\\s*["'])([^\\s"'&]+)`, 'dgi')

/**
 * A secret in a line with an auto-join entry is the first group. Its quotes and its `=` may be missing, so it reaches
 * to the next pair or the end of the string.
 */
const inLookup = new RegExp(
  String.raw`(?<=(?:^|[\s"'])-{0,2}\w{0,32})(?:${lookupSecretWords})\w{0,32}(?<!file)(?:(?:\\?")?\s*=\s*|\s+(?![\s=]))`
    + String.raw`((?:\\".*?(?<!\\)\\"|"[^"]*"(?=[\s']))?.*?)(?=\s+[a-z_]+=[^\s="']|\s+[a-z_]+=\\?"\w|(?<!\\)["']\s*(?:[,\]}]|$)|$)`,
  'dgi',
)

function lookupSpans(source: string): readonly Span[] {
  return [...source.matchAll(/.+/g)]
    .filter(([line]) => /(?:provider|exec|access_key_id)\s*=/.test(line))
    .flatMap(({ 0: line, index }) =>
      Array.from(line.matchAll(inLookup), ({ indices }): Span => {
        const [start, end] = indices?.[1] ?? [0, 0]
        return [index + start, index + end]
      }),
    )
}

/** Offsets at which the values of secret keys start, in ascending order. */
function valueStarts(source: string, keys: readonly RegExp[]): readonly number[] {
  const starts = new Set<number>()
  for (const pattern of keys)
    for (const { 0: key, index } of source.matchAll(pattern))
      if (!describesSecret.test(key)) starts.add(index + key.length)
  let end = 0
  for (const { 0: opening, index } of source.matchAll(tokensStart)) {
    if (index < end) continue
    const start = index + opening.length
    end = endOf(source, tokensEnd, start)
    const block = source.slice(start, end)
    // The entries of `acl.declared.tokens` have a name, and no secret.
    if (/\bname["']?\s*[:=]/.test(block)) continue
    for (const found of block.matchAll(tokensValue)) starts.add(start + found.index + found[0].length)
  }
  return [...starts].sort((a, b) => a - b)
}

function endOf(source: string, pattern: RegExp, from: number): number {
  pattern.lastIndex = from
  return pattern.exec(source)?.index ?? source.length
}

function matchAt(source: string, pattern: RegExp, at: number): RegExpExecArray | null {
  pattern.lastIndex = at
  return pattern.exec(source)
}

function secretSpans(source: string, { values = false, headers = true }): readonly Span[] {
  const keys = values ? secretAndValueKeys : secretKeys
  const spans: Span[] = []
  // Each kind of terminator is searched for once per stretch of text, which keeps the scan linear.
  const lastEnds = new Map<string, number>()
  for (const start of valueStarts(source, keys)) {
    if (start >= source.length || matchAt(source, harmless, start) !== null) continue
    // Prose in a comment has no value terminator, and must not hide the lines after it.
    const prose = matchAt(source, inCommentLine, start)?.[0]
    if (prose !== undefined) {
      if (/[:=]\s*$/.test(source.slice(Math.max(start - 20, 0), start))) spans.push([start, start + prose.length])
      continue
    }
    const first = source.charAt(start)
    const marker = matchAt(source, heredoc, start)?.[1]
    const kind = first === '"' || first === "'" || first === '[' || first === '<' ? first : 'bare'
    const pattern = marker === undefined ? valueEnds[kind] : new RegExp(`$(?<=\\n[ \\t]*${marker})`, 'gm')
    const memo = marker === undefined ? kind : 'heredoc'
    if ((lastEnds.get(memo) ?? 0) > start) continue
    const end = endOf(source, pattern, start + 1)
    lastEnds.set(memo, end)
    spans.push([kind === 'bare' || kind === '<' ? start : start + 1, end])
  }
  for (const { indices } of source.matchAll(embedded)) if (indices?.[1] !== undefined) spans.push(indices[1])
  return [
    ...spans,
    ...lookupSpans(source),
    ...urlPasswords(source),
    ...requestSecrets(source),
    ...(headers ? headerSpans(source) : []),
  ]
}

/** Also matches the values of declared keys, with or without a separator. */
const secretAndValueKeys = [...secretKeys, /\bvalue["']?\s*(?:[:=]\s*)?/gi]

/**
 * Returns the secrets in a piece of a configuration file. With `uuids`, every UUID and encryption key counts as one,
 * with `values` whatever follows the key `value`, and with `headers` also the headers that have an ordinary name.
 */
export const secretsIn = (
  source: string,
  { uuids, values, headers }: Readonly<Record<'uuids' | 'values' | 'headers', boolean>>,
): readonly string[] => [
  ...secretSpans(source, { values, headers }).map(span => source.slice(...span)),
  ...(uuids ? (source.match(secretShapes) ?? []) : []),
]

/** Preserves line breaks and list punctuation, so that the source keeps its structure. */
const stars = (secret: string): string =>
  secret.replace(
    /(^\s*["']|["']\s*,\s*["']|(?<!\\)["']\s*$|[\r\n])|[^]/g,
    (_all, preserved?: string) => preserved ?? '*',
  )

/**
 * Replaces secrets and UUIDs in a configuration file with asterisks, and with `values` those of declared keys. Lines
 * and columns do not change.
 */
export function withoutSecretValues(source: string, { values = false } = {}): string {
  let masked = ''
  for (const [start, end] of secretSpans(source, { values }).toSorted(([a], [b]) => a - b)) {
    if (start > masked.length) masked += source.slice(masked.length, start)
    masked += stars(source.slice(masked.length, end))
  }
  // A token or an encryption key may be under any key.
  return (masked + source.slice(masked.length)).replace(secretShapes, stars)
}
