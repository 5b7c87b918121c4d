// Finds the secrets in the strings of a service. The result goes into git, so a doubtful value counts as a secret.
import { secretShapes } from '../../lib/text/secret-shapes.js'
import { isSecretName, isSecretRequestHeader, parameterValue, secretName } from '../../lib/text/secret-words.js'
import { merged, spansOf, type Span } from '../../lib/text/spans.js'
import { urlPasswords } from '../../lib/text/url-passwords.js'
import type { Path } from '../read/keys.js'

const secretFlag = new RegExp(`^-[\\w-]{0,64}${secretName}$`, 'i')

const quotedOr = (bare: string): string => String.raw`(?:"((?:\\.|[^"\\])+)"|'([^']+)'|(${bare}))`
const word = quotedOr(String.raw`[^\s"']+`)

/** In each pattern, the group that matches is the secret. */
const patterns = [
  // A URL parameter, and a token in place of a URL's user.
  String.raw`[?&][\w.-]{0,64}${secretName}=${parameterValue}`,
  String.raw`https?://([^\s/:@]+):?@`,
  // NAME=VALUE and --NAME VALUE in a command, a header in an argument, and a member of a JSON body.
  String.raw`${secretName}(?<![?&][\w.-]{1,96})=${word}`,
  String.raw`(?<!\S)-[\w-]{0,64}${secretName} +(?!-)${word}`,
  String.raw`(?<![^\s"'=])[\w-]{0,64}${secretName}: *(?!\d{2,5}\b)${quotedOr(String.raw`[^\s"'][^"'\n]*`)}`,
  String.raw`${secretName}["']\s*:\s*${quotedOr(String.raw`\d+`)}`,
].map(source => new RegExp(source, 'dgi'))

/** The password flags of common programs, in a command whose words are separated by spaces or NUL. */
const commandPatterns = [
  String.raw`[ \0](?:-u|--user)[ \0=]?["']?[^\s\0:]{0,256}:`,
  String.raw`(?:redis|valkey)-cli.{0,512}?[ \0]-a[ \0]`,
  String.raw`(?:mysql|mariadb|mongo).{0,512}?[ \0]-p[ \0]?`,
].map(source => new RegExp(source + quotedOr(String.raw`[^\s\0"']+`), 'dg'))

export interface StringContext {
  /** Relative to the service. */
  readonly path: Path
  /** The strings before this one, if it is in a list. */
  readonly preceding: readonly string[]
  /** A UUID that is part of the service's ID is public. */
  readonly serviceId: string
}

/** Returns the spans in order, without overlaps. */
export function findSecrets(text: string, { path, preceding, serviceId }: StringContext): readonly Span[] {
  if (text === '') return []
  const isInCheck = path[0] === 'checks' || path[0] === 'tags_from_checks'
  const [key = '', ...inner] = path.slice(isInCheck ? 2 : 0).map(String)
  const isWhole =
    key === 'token'
    || (key === 'header' && isSecretRequestHeader(inner[0] ?? ''))
    || (key === 'args' && secretFlag.test(preceding.at(-1) ?? '') && !text.startsWith('--'))
    || ((key === 'meta' || key === 'expect') && isSecretName(inner.at(-1) ?? ''))
  if (isWhole) return [[0, text.length]]
  // The catalog publishes the other fields.
  if (!['http', 'header', 'body', 'args'].includes(key)) return urlPasswords(text)
  const shapes = [...text.matchAll(secretShapes)].filter(([found]) => !serviceId.includes(found))
  return merged([
    ...urlPasswords(text),
    ...spansOf(text, patterns),
    ...shapes.map(({ 0: found, index }): Span => [index, index + found.length]),
    ...(key === 'args' ? passwordArguments(text, preceding) : []),
  ])
}

/** An argument that is not a shell command has no quoting, so its secret reaches to its end. */
function passwordArguments(text: string, preceding: readonly string[]): readonly Span[] {
  const head = `${preceding.join('\0')}\0`
  const afterFlags = spansOf(head + text, commandPatterns)
    .filter(([start]) => start >= head.length)
    .map(([start, end]): Span => [start - head.length, end - head.length])
  if (/^[-/](?:\w*c|command)$/i.test(preceding.at(-1) ?? '')) return afterFlags
  const valueStart = /^[\w-]+=/.exec(text)?.[0].length
  const assigned = valueStart === undefined ? [] : spansOf(text, patterns).filter(([start]) => start === valueStart)
  return [...afterFlags, ...assigned].map(([start]) => [start, text.length])
}
