/** Returns the first non-blank line, trimmed, or '' if there is none. */
export const firstLine = (text: string): string =>
  text
    .split('\n')
    .map(line => line.trim())
    .find(line => line !== '') ?? ''
