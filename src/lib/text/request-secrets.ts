// Finds the secrets of the HTTP requests that a text quotes.
import { parameterValue, secretName } from './secret-words.js'
import { replaceSpans, spansOf, type Span } from './spans.js'
import { withoutUrlPasswords } from './url-passwords.js'

const hidden = '<hidden>'

/** A slash in a URL path, also when the path is itself a query parameter. */
const slash = '(?:/|%2f)+'

/** Routes whose last path segment is a token's secret, or an accessor that callers confuse with one. */
const tokenPath = new RegExp(
  `(v1${slash}acl${slash}(?:clone|destroy|info|update|token|join-token|rules${slash}translate)${slash})(?!self\\b|<hidden>)[^\\s"'?&]+`,
  'gi',
)
/** An auto-join entry that was sent to the join route, which rejects it. */
const joinPath = new RegExp(`(v1${slash}agent${slash}join${slash}[^\\s"?=]{0,64}?(?:=|%3d)).+`, 'is')
const joinToken = /(muster\d+_(?:server|client)_)[\w-]+/g

/** In these URLs of an agent, `key` names a KV key. A host on another port may be another API with the same path. */
const ownUrl = String.raw`(?:^|[\s"'\x60=(]|:850[01])/(?:v1/(?:changes|agent/stream)|ui/#/kv)\?`
const kvKeyParameter = String.raw`key=(?<=${ownUrl}(?:[^\s"'?]{0,256}&)?key=)`
const parameter = new RegExp(
  String.raw`(?:[?&;]|\\u0026)(?!${kvKeyParameter})[^\s"'?&;=\\]*?${secretName}(?:=|\\u003d)${parameterValue}`,
  'dgi',
)

const scheme = String.raw`(?:(?:bearer|basic)\s+)?`
/** The headers that carry an ACL token need no context. */
const tokenHeader = new RegExp(
  String.raw`\b(?:x-consul-token|authorization)["']?\s*[:=]\s*["']?${scheme}([^\s"',}]+)`,
  'dgi',
)
/** The groups are the name, and the quote that closes the name. */
const namedValue = new RegExp(
  String.raw`(?:(?<![\w./:\\-])|(?<=\\n))(?=\w)([\w-]{0,64}${secretName})`
    + String.raw`(?:(\\?["'])?[ \t]*[:=][ \t]*(?:\[\s*)?\\?["']|:(?!\d{2,5}\b)[ \t]*)${scheme}`,
  'gi',
)
const headerValue = /(?:[^"'\\\r\n]|\\(?!["'])){0,65536}/y

/** Tells a header from prose such as `unknown-key: "a"` and `web-auth: no instances`. */
const isHeader = (name: string, before: string, isQuoted: boolean): boolean =>
  /^(?:x-|(?:set-)?cookie$|api-?key$)/i.test(name)
  || /^(?:[A-Z]\w*-|Authorization$)/.test(name)
  || (isQuoted ? name.includes('-') : /(?:-H|[Hh]eaders?|(?:^|\n)[<>])[\s\\"',:=[]+$/.test(before))

function headerValues(text: string): readonly Span[] {
  const spans: Span[] = []
  let end = 0
  for (const { 0: head, 1: name = '', 2: quote, index } of text.matchAll(namedValue)) {
    const start = index + head.length
    if (start <= end || !isHeader(name, text.slice(Math.max(index - 64, 0), index), quote !== undefined)) continue
    headerValue.lastIndex = start
    end = start + (headerValue.exec(text)?.[0].length ?? 0)
    if (end > start) spans.push([start, end])
  }
  return spans
}

/** Returns the values of the URL parameters and headers that have a secret name. The spans may overlap. */
export const requestSecrets = (text: string): readonly Span[] => [...spansOf(text, [parameter]), ...headerValues(text)]

export const withoutJoinTokens = (message: string): string => message.replace(joinToken, `$1${hidden}`)

/** Replaces join tokens, and the secrets in URLs (path, query, password) and HTTP headers, that a message quotes. */
export function withoutRequestSecrets(message: string): string {
  const text = [tokenPath, joinPath].reduce(
    (masked, pattern) => masked.replace(pattern, `$1${hidden}`),
    withoutUrlPasswords(message, hidden),
  )
  // Most log fields are plain words.
  const spans = /[:=\\]/.test(text) ? [...requestSecrets(text), ...spansOf(text, [tokenHeader])] : []
  return withoutJoinTokens(replaceSpans(text, spans, hidden))
}
