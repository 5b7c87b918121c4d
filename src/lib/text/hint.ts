/** Returns the hint that suggests `name` for a misspelled word. */
export const didYouMean = (name: string): string => `Did you mean ${JSON.stringify(name)}?`

/** Puts a message and its hint on one line. A question follows as a sentence, and other advice in parentheses. */
export function withHint(message: string, hint: string | undefined): string {
  if (hint === undefined) return message
  return hint.endsWith('?') ? `${message}. ${hint}` : `${message} (${hint})`
}
