/**
 * Release 690de368 dropped the backslash of any escape in an address template, so `"^10\."` was accepted.
 * Go rejects it.
 */
export const withoutUnknownEscapes = (template: string): string =>
  template.replace(/`[^`]*`|"(?:[^"\\]|\\.)*"/g, literal =>
    literal.startsWith('`')
      ? literal
      : literal.replace(/\\(.)/g, (all, char: string) => (/[abfnrtvxuU0-3\\"]/.test(char) ? all : char)),
  )
