import { revision, type Snapshot } from '../../../src/store/index.js'

const count = 250

/** What a server has kept while it was alone: `key000` to `key249`, each with a value of its own. */
export const keptAlone: Snapshot = {
  revision: revision(count),
  entries: Array.from({ length: count }, (_, i) => ({
    key: `key${String(i).padStart(3, '0')}`,
    value: Buffer.from(`value ${i}`),
    created: revision(1),
    modified: revision(i + 1),
  })),
}
