import { withoutUrlPasswords } from './url-passwords.js'

/** Regular expression source for the names of keys and fields that hold secrets. Match it case-insensitively. */
export const secretWords = 'token|secret|passw|encrypt|credential|authorization|cookie|private.?key|api.?key'

/** The same for the keys and arguments of an auto-join entry. */
export const lookupSecretWords = `${secretWords}|access.?key`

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
const parameter = new RegExp(`([?&;][\\w-]{0,32}(?:${secretWords})(?:ord|d|s|_?id)?=)[^&\\s"']+`, 'gi')
const header = /(\b(?:x-consul-token|authorization)["']?\s*[:=]\s*["']?(?:(?:bearer|basic)\s+)?)[^\s"',}]+/gi
const joinToken = /(muster\d+_(?:server|client)_)[\w-]+/g

export const withoutJoinTokens = (message: string): string => message.replace(joinToken, `$1${hidden}`)

/** Replaces join tokens, and the secrets in URLs (path, query, password) and HTTP headers, that a message quotes. */
export const withoutRequestSecrets = (message: string): string =>
  [tokenPath, joinPath, parameter, header, joinToken].reduce(
    (text, pattern) => text.replace(pattern, `$1${hidden}`),
    withoutUrlPasswords(message, hidden),
  )
