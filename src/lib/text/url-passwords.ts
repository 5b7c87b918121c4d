import { replaceSpans, type Span } from './spans.js'

/** A scheme's end, a user, a colon, and the rest of the URL up to a blank or its closing quote. */
const candidate = /(:\/\/[^\s/:["]*:)([^\s/@]*(?:[^\s"'\\]+|\\\S?|'(?=[^\s,}\]]))*)/g
/** A port, or a reference that may yield one, before a path. */
const port = /^(?:\d{2,5}|\$\{[^}]*\})[/?#]/

/**
 * Returns the start and end of each URL password in a text. A password may contain `@` and `/`, so it reaches to the
 * last `@` of its URL, even if that hides the host. Only `host:port/a@b` is taken for a path.
 */
export function urlPasswords(text: string): readonly Span[] {
  const spans: [number, number][] = []
  candidate.lastIndex = 0
  for (let match = candidate.exec(text); match !== null; match = candidate.exec(text)) {
    const [, head = '', rest = ''] = match
    const start = match.index + head.length
    const last = rest.lastIndexOf('@')
    if (last <= 0) continue
    if (!port.test(rest) || rest.indexOf('@') < last) spans.push([start, start + last])
    // The `@` may belong to another URL in the same word.
    else candidate.lastIndex = start + Math.max(rest.lastIndexOf('://', last), 0)
  }
  return spans
}

export const withoutUrlPasswords = (text: string, replacement: string): string =>
  replaceSpans(text, urlPasswords(text), replacement)
