import { withoutRequestSecrets } from '../../lib/text/request-secrets.js'
import { LineMap } from '../../lib/syntax/line-map.js'
import type { SecretValues } from '../../lib/text/secret-values.js'
import { referenceCodes } from './expand.js'
import type { Diagnostic } from '../types.js'
import { secretsIn } from '../../lib/syntax/secret-spans.js'

/**
 * A diagnostic quotes the source at its own position, so secrets are searched for within this many characters of it.
 */
const searchRadius = 4096

/** Messages truncate and escape what they quote, so any part of a secret of this length is masked. */
const shortestPart = 5

/**
 * Masks the secrets that diagnostics quote. Every diagnostic passes through here before it is logged or reported.
 * @param sources the versions of the file that the positions may refer to; none for diagnostics about flags
 * @param expanded the secrets that references have yielded
 */
export function maskDiagnostics(
  diagnostics: readonly Diagnostic[],
  sources: readonly string[],
  expanded?: SecretValues,
): readonly Diagnostic[] {
  const files = [...new Set(sources)].map(text => ({ text, lines: new LineMap(text) }))
  const forms = diagnostics.length === 0 ? [] : (expanded?.forms ?? [])
  return diagnostics.map(diagnostic => {
    const { at, code, key, message, hint } = diagnostic
    if (referenceCodes.has(code)) return diagnostic
    const written = files.flatMap(({ text, lines }) => {
      const offset = at === undefined ? 0 : lines.offset(at)
      // In a file that does not parse, the key of a UUID may be unrecognizable.
      return secretsIn(text.slice(Math.max(offset - searchRadius, 0), offset + searchRadius), {
        uuids: code === 'syntax',
        values: code === 'syntax' || /\bvalue$/i.test(key ?? ''),
        // A header's value may contain a word such as "check", which other diagnostics must still show.
        headers: code === 'syntax' || /\bheaders?\b/i.test(key ?? ''),
      })
    })
    const secrets = [...written, ...forms]
    const mask = (text: string): string => maskParts(withoutRequestSecrets(expanded?.mask(text) ?? text), secrets)
    return {
      ...diagnostic,
      ...(key !== undefined && { key: maskParts(key, written) }),
      message: mask(message),
      ...(hint !== undefined && { hint: maskedHint(hint, mask(hint)) }),
    }
  })
}

/** Text that a hint proposes no longer works as printed once a part of it is masked. */
const maskedHint = (hint: string, masked: string): string =>
  masked !== hint && /^(?:write|text needs quotes)/.test(hint) ? `${masked}, with the hidden part filled in` : masked

/** Masks the secrets that references have yielded, in diagnostics that quote no source text. */
export const maskExpanded = (diagnostics: readonly Diagnostic[], expanded: SecretValues): readonly Diagnostic[] =>
  diagnostics.map(({ message, hint, ...rest }) => ({
    ...rest,
    message: expanded.mask(message),
    ...(hint !== undefined && { hint: expanded.mask(hint) }),
  }))

function maskParts(text: string, secrets: readonly string[]): string {
  if (secrets.length === 0) return text
  const all = secrets.join('\n')
  const firstQuote = text.search(/["']/)
  const lastQuote = text.search(/["'\u2026][^"'\u2026]*$/)
  const masked = text.split('')
  for (let at = 0; at + shortestPart <= text.length; at++) {
    const part = text.slice(at, at + shortestPart)
    // Plain words outside of quotes are the message's own. Masking them would reveal that a secret contains them.
    const isProse = (at < firstQuote || at > lastQuote) && /^[a-z_. ]+$/.test(part)
    if (!isProse && all.includes(part)) masked.fill('*', at, at + shortestPart)
  }
  return secrets
    .filter(secret => secret.length < shortestPart && /\w/.test(secret))
    .reduce((result, secret) => result.replaceAll(`"${secret}"`, `"${'*'.repeat(secret.length)}"`), masked.join(''))
}
