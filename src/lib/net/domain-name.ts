/**
 * Whether a string is a valid name in DNS: labels of 1 to 63 letters, digits, hyphens and underscores, and at
 * most 253 characters. Node names and addresses in the catalog may be invalid, and must then be encoded differently or
 * omitted.
 */
export const isDomainName = (text: string): boolean =>
  text.length <= 253 && /^[a-z0-9_-]{1,63}(?:\.[a-z0-9_-]{1,63})*$/i.test(text)
