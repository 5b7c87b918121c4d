export type Language = 'plain' | 'json' | 'yaml' | 'rules'

/** A highlighted span; `kind` is '' for plain text. */
export interface HighlightSpan {
  readonly kind: '' | 'key' | 'string' | 'number' | 'comment'
  readonly text: string
}

type Kind = Exclude<HighlightSpan['kind'], ''>

const patterns: Readonly<Record<Exclude<Language, 'plain'>, RegExp>> = {
  json: /(?<key>"(?:[^"\\]|\\.)*"(?=\s*:))|(?<string>"(?:[^"\\]|\\.)*"?)|(?<number>-?\b\d[\d.eE+-]*|\b(?:true|false|null)\b)/g,
  rules: /(?<comment>(?:#|\/\/).*)|(?<string>"(?:[^"\\\n]|\\.)*"?)|(?<key>\b[a-z_]+\b)/g,
  yaml: /(?<comment>(?<=^|\s)#.*)|(?<key>^[ \t]*(?:- )*[\w./"'-]+(?=:(?:\s|$)))|(?<string>"(?:[^"\\\n]|\\.)*"?|'[^'\n]*'?)|(?<number>(?<=[:\-,[] )(?:-?\d[\d.]*|true|false|null|~)(?=\s*(?:$|[,\]#])))/gm,
}

/** Longer text is not highlighted, since it is rerendered on every keystroke. */
const maxLength = 100_000

/** Splits text into spans whose concatenation is the original text. */
export function highlightSpans(text: string, language: Language): readonly HighlightSpan[] {
  if (language === 'plain' || text.length > maxLength) return [{ kind: '', text }]
  const pieces: HighlightSpan[] = []
  let from = 0
  for (const match of text.matchAll(patterns[language])) {
    const kind = Object.entries(match.groups ?? {}).find(([, found]) => found !== undefined)?.[0] as Kind | undefined
    if (kind === undefined || match[0] === '') continue
    pieces.push({ kind: '', text: text.slice(from, match.index) }, { kind, text: match[0] })
    from = match.index + match[0].length
  }
  return [...pieces, { kind: '', text: text.slice(from) }]
}

export function languageOf(text: string): Language {
  const start = text.trimStart()
  if (/^[[{]/.test(start)) return 'json'
  return /^(?:---|[\w-]+:(?: |$))/m.test(start) && start.includes('\n') ? 'yaml' : 'plain'
}
