import type { EntryOrigin, SourceKind } from '../source.js'

/** Entries that clients register through `/v1/agent/`. */
export const apiKind: SourceKind = {
  name: 'api',
  isDeclarative: false,
  defaultToken: 'default',
  describe: () => 'api',
}

export const apiOrigin: EntryOrigin = { source: apiKind }
