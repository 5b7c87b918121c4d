/** Whether this is whitespace or a line terminator as defined by JSON5 and JavaScript. */
export const isSpace = (code: number): boolean =>
  code === 32 || (code >= 9 && code <= 13) || (code > 127 && /\s/.test(String.fromCharCode(code)))
