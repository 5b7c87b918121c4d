// Node.js represents each byte of a header as one character. Like Go, muster sends and expects UTF-8.

/** Returns the header value that puts the UTF-8 form of a string on the wire. */
export const encodeHeader = (text: string): string => Buffer.from(text).toString('latin1')

/** Returns the string in a received header value. Bytes that are not UTF-8 become U+FFFD. */
export const decodeHeader = (value: string): string => Buffer.from(value, 'latin1').toString()

/** Percent-encodes the bytes beyond ASCII in a received URL, so that the server gets the same bytes back. */
export const escapeHeaderUrl = (value: string): string =>
  value.replace(/[\x80-\xff]/g, byte => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`)
