/** The header that carries a token, from clients and between agents. */
export const tokenHeader = 'x-consul-token'

const plain = /^[\x20-\x7e]*$/

/**
 * Encodes a secret as a header value. Legacy tokens can be any string, so non-ASCII is sent as UTF-8 bytes, one latin1
 * character each. Control characters are replaced, since no client could send a secret that contains them.
 */
export const tokenForHeader = (secret: string): string =>
  plain.test(secret) ? secret : Buffer.from(secret.replace(/\p{Cc}/gu, '?')).toString('latin1')

/** Decodes a secret from a header value as Node.js provides it. */
export const tokenFromHeader = (value: string): string =>
  plain.test(value) ? value : Buffer.from(value, 'latin1').toString()
