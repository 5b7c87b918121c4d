/** Decodes strict, padded base64. Returns undefined for invalid input. */
export const decodeBase64 = (text: string): Buffer | undefined =>
  base64ErrorOffset(text) === undefined ? Buffer.from(text, 'base64') : undefined

/**
 * Returns the offset of the first invalid byte as Go's decoder and Consul's messages report it, or undefined for valid
 * base64.
 */
export function base64ErrorOffset(text: string): number | undefined {
  const odd = /[^A-Za-z0-9+/]/.exec(text)?.index ?? text.length
  const inGroup = odd % 4
  if (odd === text.length) return inGroup === 0 ? undefined : odd - inGroup
  if (text[odd] !== '=' || inGroup < 2) return odd
  if (inGroup === 2 && text[odd + 1] !== '=') return odd + 1 === text.length ? text.length : odd
  const end = odd - inGroup + 4
  return end === text.length ? undefined : end
}
