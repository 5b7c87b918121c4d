/** Decodes strict, padded base64. Returns undefined for invalid input. */
export const decodeBase64 = (text: string): Buffer | undefined =>
  base64ErrorOffset(text) === undefined ? Buffer.from(text, 'base64') : undefined

/**
 * Returns the offset of the first invalid byte as Go's decoder and Consul's messages report it, or undefined for valid
 * base64.
 */
export function base64ErrorOffset(text: string): number | undefined {
  const firstInvalid = /[^A-Za-z0-9+/]/.exec(text)?.index ?? text.length
  const inGroup = firstInvalid % 4
  if (firstInvalid === text.length) return inGroup === 0 ? undefined : firstInvalid - inGroup
  if (text[firstInvalid] !== '=' || inGroup < 2) return firstInvalid
  if (inGroup === 2 && text[firstInvalid + 1] !== '=')
    return firstInvalid + 1 === text.length ? text.length : firstInvalid
  const end = firstInvalid - inGroup + 4
  return end === text.length ? undefined : end
}
