const groups = [8, 4, 4, 4, 12]

/** Returns Consul's UUID parse error for a node ID, or undefined if it is valid. */
export function nodeIdError(id: string): string | undefined {
  if (Buffer.byteLength(id) !== 36) return 'uuid string is wrong length'
  const parts = id.split('-')
  if (parts.length !== groups.length || parts.some((part, i) => part.length !== groups[i]))
    return 'uuid is improperly formatted'
  const invalid = /[^0-9a-f]/iu.exec(parts.join(''))?.[0]
  if (invalid === undefined) return undefined
  const code = (invalid.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  return `encoding/hex: invalid byte: U+${code} '${invalid}'`
}
