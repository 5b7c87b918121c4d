/** Quotes a string if a shell would otherwise split or expand it, for a command that the user is to copy. */
export const shellWord = (text: string): string =>
  /^[\w%+,./:=@-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`
