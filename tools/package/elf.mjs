// Reads what packaging needs from a 64-bit little-endian ELF file, of any architecture and without running it.

const architectures = { 0x3e: 'x64', 0xb7: 'arm64' }
const segmentTypes = { load: 1, dynamic: 2 }
const dynamicTags = { needed: 1, stringTable: 5 }

/** The architecture, as `process.arch` names it, and the shared libraries. Undefined for any other kind of file. */
export function readElf(bytes) {
  if (bytes.length < 64 || bytes.toString('latin1', 0, 6) !== '\x7fELF\x02\x01') return undefined
  const architecture = architectures[bytes.readUInt16LE(0x12)]
  if (architecture === undefined) return undefined
  const number = at => Number(bytes.readBigUInt64LE(at))
  const segments = Array.from({ length: bytes.readUInt16LE(0x38) }, (_, index) => {
    const at = number(0x20) + index * bytes.readUInt16LE(0x36)
    return { type: bytes.readUInt32LE(at), offset: number(at + 8), address: number(at + 16), size: number(at + 32) }
  })
  const dynamic = segments.find(({ type }) => type === segmentTypes.dynamic)
  if (dynamic === undefined) return { architecture, libraries: [] }
  const entries = Array.from({ length: dynamic.size / 16 }, (_, index) => dynamic.offset + index * 16)
  const valuesOf = tag => entries.filter(at => number(at) === tag).map(at => number(at + 8))
  const [table] = valuesOf(dynamicTags.stringTable)
  const { offset, address } = segments.findLast(({ type, address }) => type === segmentTypes.load && address <= table)
  const starts = valuesOf(dynamicTags.needed).map(name => offset + table - address + name)
  return { architecture, libraries: starts.map(at => bytes.toString('latin1', at, bytes.indexOf(0, at))) }
}
