import { createHash } from 'node:crypto'
import { tryReadFile } from '../../lib/fs/try-read-file.js'
import { isUuid } from '../../lib/text/uuid.js'

/**
 * Sources of the machine ID in order of preference: the hardware UUID (readable only by root), then the OS installation
 * ID.
 */
const sources = ['/sys/class/dmi/id/product_uuid', '/etc/machine-id'] as const

/** Derives a node ID from the machine ID as Consul does. Returns undefined if there is no machine ID. */
export function hostNodeId(read: (path: string) => string | undefined = tryReadFile): string | undefined {
  for (const path of sources) {
    const said = (read(path) ?? '')
      .trim()
      .toLowerCase()
      .replace(/^([0-9a-f]{8})([0-9a-f]{4})([0-9a-f]{4})([0-9a-f]{4})([0-9a-f]{12})$/, '$1-$2-$3-$4-$5')
    if (!isUuid(said)) continue
    // Hashed, since the machine ID should not be published.
    const hash = createHash('sha512').update(said).digest('hex')
    return hash.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*$/, '$1-$2-$3-$4-$5')
  }
  return undefined
}
