/**
 * Returns a part of a string in a form that is safe to cache. In V8, a substring retains the whole string, so a short
 * key would otherwise hold on to a URL or header of a megabyte. `structuredClone` makes no copy in Node.js 26.
 */
export const detached = (part: string, whole: string): string =>
  part !== '' && whole.length - part.length > 512 ? Buffer.from(part, 'utf16le').toString('utf16le') : part
