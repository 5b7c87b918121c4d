import type { FormationOptions } from '../../../src/cluster/index.js'
import { revision, type Snapshot } from '../../../src/store/index.js'

const count = 250

/** The catalog of a single server: `key000` to `key249`, each with a different value. */
export const singleServerSnapshot: Snapshot = {
  revision: revision(count),
  entries: Array.from({ length: count }, (_, i) => ({
    key: `key${String(i).padStart(3, '0')}`,
    value: Buffer.from(`value ${i}`),
    created: revision(1),
    modified: revision(i + 1),
  })),
}

type Previous = NonNullable<FormationOptions['singleServerCatalog']>

/** Returns the formation option for a server that has {@link singleServerSnapshot}. */
export const previousCatalog = (overrides: Partial<Previous> = {}): Previous => ({
  summary: { records: count, revision: count },
  read: () => Promise.resolve(singleServerSnapshot),
  onImported: () => undefined,
  ...overrides,
})
